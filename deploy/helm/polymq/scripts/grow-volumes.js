// Sets the size of PersistentVolumeClaims. Arguments: SIZE CLAIM...
import { readFileSync } from 'node:fs';

const [storage, ...claims] = process.argv.slice(1);
const account = (name) => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, 'utf8');
const url = `https://kubernetes.default.svc/api/v1/namespaces/${account('namespace')}/persistentvolumeclaims`;
for (const claim of claims) {
  const response = await fetch(`${url}/${claim}`, {
    method: 'PATCH',
    headers: { authorization: `Bearer ${account('token')}`, 'content-type': 'application/merge-patch+json' },
    body: JSON.stringify({ spec: { resources: { requests: { storage } } } }),
  });
  if (response.ok) {
    console.log(`The claim ${claim} now requests ${storage}`);
  } else {
    console.error(`Cannot grow the claim ${claim} to ${storage}: ${(await response.json()).message}`);
    process.exitCode = 1;
  }
}
