cluster: demo
nodes:
  n1: {id: 1, links: [10.0.0.1]}
  n2: {id: 2, links: [10.0.0.2]}
  n3: {id: 3, links: [10.0.0.3]}
  n4: {id: 4, links: [10.0.0.4]}
  n5: {id: 5, links: [10.0.0.5]}
  n6: {id: 6, links: [10.0.0.6]}
  n7: {id: 7, links: [10.0.0.7]}
  n8: {id: 8, links: [10.0.0.8]}
  n9: {id: 9, links: [10.0.0.9]}
  n10: {id: 10, links: [10.0.0.10]}
  n11: {id: 11, links: [10.0.0.11]}
  n12: {id: 12, links: [10.0.0.12]}
  n13: {id: 13, links: [10.0.0.13]}
  n14: {id: 14, links: [10.0.0.14]}
  n15: {id: 15, links: [10.0.0.15]}
  n16: {id: 16, links: [10.0.0.16]}
  n17: {id: 17, links: [10.0.0.17]}
  n18: {id: 18, links: [10.0.0.18]}
  n19: {id: 19, links: [10.0.0.19]}
  n20: {id: 20, links: [10.0.0.20]}
  n21: {id: 21, links: [10.0.0.21]}
  n22: {id: 22, links: [10.0.0.22]}
  n23: {id: 23, links: [10.0.0.23]}
fencing: manual
services:
  s1: {unit: u1}
  s2: {unit: u2}
  s3: {unit: u3}
  s4: {unit: u4}
  s5: {unit: u5}
  s6: {unit: u6}
  s7: {unit: u7}
  s8: {unit: u8}
  s9: {unit: u9}
  s10: {unit: u10}
  s11: {unit: u11}
  s12: {unit: u12}
  s13: {unit: u13}
  s14: {unit: u14}
  s15: {unit: u15}
  s16: {unit: u16}
  s17: {unit: u17}
  s18: {unit: u18}
  s19: {unit: u19}
  s20: {unit: u20}
  s21: {unit: u21}
  s22: {unit: u22}
  s23: {unit: u23}
