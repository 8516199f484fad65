data:
  kind: webdataset
