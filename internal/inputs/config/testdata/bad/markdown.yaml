```yaml
data: {kind: folder, class_names: [cat, dog], nominal_size: 1000}
```
