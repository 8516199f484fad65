apiVersion: v2
name: dploda-job
description: Submits one job to an installation of the chart dploda, and follows it to its end
type: application
version: 1.0.0
home: https://github.com/dploda/dploda
