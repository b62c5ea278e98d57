global:
  scrape_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: kaiku
    authorization: {credentials_file: /run/kaiku/read.token}
    static_configs:
      - {targets: ["eu-1:9464", "eu-2:9464"], labels: {data_centre: eu}}
      - {targets: ["us-1:9464", "us-2:9464"], labels: {data_centre: us}}
      - {targets: ["ap-1:9464", "ap-2:9464"], labels: {data_centre: ap}}
