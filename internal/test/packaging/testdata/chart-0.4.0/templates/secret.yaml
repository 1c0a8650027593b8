apiVersion: v1
kind: Secret
metadata: { name: {{ .Release.Name }}-weir }
data:
  admin: {{ randAlphaNum 40 | b64enc }}
  operator: {{ randAlphaNum 40 | b64enc }}
  key: {{ randBytes 32 | b64enc }}
