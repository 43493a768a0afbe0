# A pod that mounts the volume of a stopped replica, for the function `offline` in kubernetes.sh.
# Give it the same image as the replicas.
apiVersion: v1
kind: Pod
metadata: {name: locks-offline}
spec:
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  securityContext: {fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch}
  containers:
    - name: offline
      image: locks:1
      command: ["sleep", "infinity"]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data-locks-0}}]
