version: v2
inputs:
  - directory: proto
    # These describe the files whose codecs are written by hand.
    exclude_paths: [proto/snappb, proto/walpb]
plugins:
  - local: node_modules/.bin/protoc-gen-es
    out: src/gen
    opt: [target=ts, import_extension=js]
