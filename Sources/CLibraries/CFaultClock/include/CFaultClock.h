#ifndef APUS_CFAULTCLOCK_H
#define APUS_CFAULTCLOCK_H

/// The environment variable with the path of the control file. Without it, the library does nothing.
#define APUS_FAULT_CLOCK_FILE "APUS_FAULT_CLOCK"

#endif
