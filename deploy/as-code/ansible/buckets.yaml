# Ansible with the unmodified collections amazon.aws and community.aws. What to do first: docs/reference/as-code.md.
#
#   export AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=...
#   ansible-playbook buckets.yaml -e endpoint=http://10.0.0.1:9000
- name: A bucket with each companion that has a module
  hosts: localhost
  connection: local
  gather_facts: false
  module_defaults:
    group/aws:
      endpoint_url: "{{ endpoint }}"
      region: us-east-1
  tasks:
    - name: The bucket
      amazon.aws.s3_bucket:
        name: site
        versioning: true
        tags: {team: web}
        object_ownership: BucketOwnerPreferred
        public_access: {block_public_acls: true, ignore_public_acls: true}
        policy:
          Version: "2012-10-17"
          Statement:
            - {Effect: Allow, Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::site/public/*"}

    - name: A bucket for its access logs
      amazon.aws.s3_bucket:
        name: site-reports
        object_ownership: BucketOwnerPreferred # s3_logging gives it an ACL

    - name: Pages of other origins may read
      community.aws.s3_cors:
        name: site
        state: present
        rules:
          - {allowed_methods: [GET], allowed_origins: ["https://www.example.com"]}

    - name: A website, where a gateway has --website-listen
      community.aws.s3_website:
        name: site
        state: present
        suffix: index.html

    - name: Drafts go after 90 days
      community.aws.s3_lifecycle:
        name: site
        rule_id: drafts
        prefix: drafts/
        expiration_days: 90
        noncurrent_version_expiration_days: 7
        abort_incomplete_multipart_upload_days: 2

    - name: New pages are told to the target uploads, of 'cairn target add'
      community.aws.s3_bucket_notification:
        bucket_name: site
        event_name: pages
        queue_arn: arn:aws:sqs:us-east-1:000000000000:uploads
        events: ["s3:ObjectCreated:*"]
        suffix: .html

    - name: Access logs
      community.aws.s3_logging:
        name: site
        target_bucket: site-reports
        target_prefix: access/

    - name: Request metrics
      community.aws.s3_metrics_configuration:
        bucket_name: site
        id: public
        filter_prefix: public/
