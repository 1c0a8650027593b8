apiVersion: v2
name: weir
description: Only the Secret of version 0.4.0, which was part of the release
version: 0.4.0
