;; The hot loop of crc-fold.ts. `npm run generate -- crc` compiles it into gen/crc-fold-module.ts.
;;
;; It XORs some earlier bytes of the source into each byte from $target to $end, 16 bytes at a time. $source is one span behind the
;; place that corresponds to $target.
(module
  (memory (export "memory") 2)

  ;; The distances are 600, 422, 366 and 290 bytes.
  (func (export "fold") (param $target i32) (param $end i32) (param $source i32)
    (loop $next
      (v128.store (local.get $target)
        (v128.xor
          (v128.xor
            (v128.xor (v128.load (local.get $target)) (v128.load offset=0 (local.get $source)))
            (v128.xor (v128.load offset=178 (local.get $source)) (v128.load offset=234 (local.get $source))))
          (v128.load offset=310 (local.get $source))))
      (local.set $source (i32.add (local.get $source) (i32.const 16)))
      (local.set $target (i32.add (local.get $target) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $target) (local.get $end))))))
