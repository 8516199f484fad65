apiVersion: v2
name: dploda
description: Fine-tunes diffusion models on private images under differential privacy
type: application
version: 2.0.0
appVersion: latest
kubeVersion: ">=1.29.0-0" # volumes for one pod
home: https://github.com/dploda/dploda
