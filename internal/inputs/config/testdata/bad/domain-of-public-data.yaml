data: {kind: drawn-private, public: true}
privacy:
  domain: patients
