# Creates the Raft cluster on the volume of the first pod. create_cluster of kubernetes.sh runs this Job once, so keep it
# apart from the manifests that you apply regularly.
apiVersion: batch/v1
kind: Job
metadata: {name: locks-init}
spec:
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      securityContext: {fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: init
          image: locks:1
          command: ["locks", "--dir", "/data/replica", "--init", "--id", "1", "--members", "1=locks-0.locks:7000"]
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data-locks-0}}]
