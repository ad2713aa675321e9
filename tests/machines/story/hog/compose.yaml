services:
  hog:
    image: python:3.11-alpine
    command: [python3, /hog.py]
    volumes: ["./hog.py:/hog.py:ro"]
    restart: always
    x-pryvd: { nodes: 3 }
