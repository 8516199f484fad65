# No images, but the guide's classifier, trained on blood cells of 32x32 pixels at ε = 10 (docs/evaluation.md#the-direct-classifier).
# DIR has train/ and test/, each with a folder for each class.
#   dploda run examples/blood32-direct.yaml --data DIR
name: blood32-direct
data:
  kind: folder
  public: true # real images may be shown, exact accuracies printed
  # basophil, eosinophil, erythroblast, immature granulocyte, lymphocyte, monocyte, neutrophil, platelet
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7"]
  split: {train: train, test: [test]}
  nominal_size: 13674
privacy:
  epsilon: 10
  delta: 1e-5
direct:
  kind: guide
  image: [3, 32, 32]
finetune:
  batch: 2048
  steps: 200
