cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
fencing: manual
alerts:
  mail: [-oQ/tmp, "|/bin/sh", /etc/passwd, "Ops <ops@example.org>", "a@b,c@d",
    "ops@", "ops@example.org\nBcc: x"]
  accept: [fence_none]
