import Commands
import Glibc

ApusProgram.adoptJavaOptions()
exit(ApusProgram.run(ProcessArguments.all))
