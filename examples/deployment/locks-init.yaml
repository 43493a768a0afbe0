# Creates the Raft cluster on the volume of the first pod. Use this file once, and keep it apart from the manifests that
# you apply regularly. Never pass it to `kubectl delete`, which would delete that volume.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-locks-0}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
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
