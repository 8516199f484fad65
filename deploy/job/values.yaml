# The release's name is the job's. The cluster keeps its jobs, so give each one a new name.

# Give one of these two.
init: "" # flags with which 'dploda init' writes the config for the images, such as --nominal-size 5000
config: "" # a config, as with --set-file config=run.yaml

domain: images # the data domain of the images; with a config, the one that it names
budget: "" # flags of 'dploda domain register', for a domain's first job, such as --epsilon 8 --delta 1e-5
submit: "" # further flags of 'dploda submit'
