@rem Lets `npm start` run on Windows, where cmd.exe has no `exec` and finds this file instead.
@rem The start script needs `exec` elsewhere: Debian's and Ubuntu's /bin/sh would otherwise stay between npm
@rem and the broker, and a SIGTERM sent to npm would never reach the broker.
@%*
