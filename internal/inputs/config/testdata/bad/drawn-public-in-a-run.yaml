data:
  kind: drawn-public
  public: true
