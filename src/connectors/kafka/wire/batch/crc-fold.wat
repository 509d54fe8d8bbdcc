;; The hot loop of crc-fold.ts. `npm run generate -- crc` compiles it into ../gen/crc-fold-module.ts.
(module
  (memory (export "memory") 2)

  ;; XORs five earlier bytes of the source into each byte from $target to $end, 16 bytes at a time. $source is 836 bytes behind the
  ;; place that corresponds to $target, so the distances are 836, 780, 680, 620 and 260 bytes.
  (func (export "fold") (param $target i32) (param $end i32) (param $source i32)
    (loop $next
      (v128.store (local.get $target)
        (v128.xor
          (v128.xor
            (v128.xor (v128.load (local.get $target)) (v128.load offset=0 (local.get $source)))
            (v128.xor (v128.load offset=56 (local.get $source)) (v128.load offset=156 (local.get $source))))
          (v128.xor (v128.load offset=216 (local.get $source)) (v128.load offset=576 (local.get $source)))))
      (local.set $source (i32.add (local.get $source) (i32.const 16)))
      (local.set $target (i32.add (local.get $target) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $target) (local.get $end))))))
