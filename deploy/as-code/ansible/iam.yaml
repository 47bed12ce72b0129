# Users, groups, roles and policies with the unmodified collections amazon.aws and community.aws: docs/guides/tenants.md.
#
#   export AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=...
#   ansible-playbook iam.yaml -e endpoint=http://10.0.0.1:9000        # with -e state=absent it takes all away
- name: A user with a key, a group and a role
  hosts: localhost
  connection: local
  gather_facts: false
  module_defaults:
    group/aws:
      endpoint_url: "{{ endpoint }}"
      region: us-east-1
  vars:
    state: present
    read: {Version: "2012-10-17", Statement: [{Effect: Allow, Action: "s3:GetObject", Resource: "arn:aws:s3:::lake/web/*"}]}
    write: {Version: "2012-10-17", Statement: [{Effect: Allow, Action: "s3:PutObject", Resource: "arn:aws:s3:::lake/web/*"}]}
  tasks:
    - name: The policy
      community.aws.iam_managed_policy:
        policy_name: read
        policy: "{{ read | to_json }}"
        state: "{{ state }}"
    - name: The user
      amazon.aws.iam_user:
        name: bob
        tags: {team: web}
        state: "{{ state }}"
      register: bob
    - name: His own policy
      amazon.aws.iam_policy:
        iam_type: user
        iam_name: bob
        policy_name: write
        policy_json: "{{ write | to_json }}"
      when: state == "present"
    - name: His keys
      community.aws.iam_access_key_info:
        user_name: bob
      register: his
      when: state == "present"
    - name: His first key
      community.aws.iam_access_key:
        user_name: bob
      when: state == "present" and not his.access_keys
    - name: The group
      community.aws.iam_group:
        name: readers
        users: [bob]
        managed_policies: [read]
        state: "{{ state }}"
    - name: The role
      community.aws.iam_role:
        name: auditor
        assume_role_policy_document:
          Version: "2012-10-17"
          Statement: [{Effect: Allow, Action: "sts:AssumeRole", Principal: {AWS: "{{ bob.user.arn | default('') }}"}}]
        managed_policies: [AmazonS3ReadOnlyAccess]
        create_instance_profile: false # there are no instances
        wait: false
        tags: {team: web}
        state: "{{ state }}"
