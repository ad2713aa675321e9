using System.Runtime.InteropServices;

namespace Pryvd.Mirror.Files;

internal enum Errno
{
    None = 0,
    NotPermitted = 1,
    NoEntry = 2,
    NoProcess = 3,
    Interrupted = 4,
    InputOutput = 5,
    NoAddress = 6,
    TooBig = 7,
    Again = 11,
    Busy = 16,
    Exists = 17,
    NoDevice = 19,
    NotFolder = 20,
    Invalid = 22,
    NotTerminal = 25,
    TextBusy = 26,
    FileTooLarge = 27,
    NoSpace = 28,
    ReadOnly = 30,
    TooManyLinks = 31,
    Range = 34,
    NameTooLong = 36,
    NotImplemented = 38,
    Loop = 40,
    NoData = 61,
    IllegalName = 84,
    NotSupported = 95,
    Aborted = 103,
    NotConnected = 107,
    Stale = 116,
    QuotaExceeded = 122,
}

/// <summary>A system call failed. The message names no file, because file names can be personal data.</summary>
internal sealed class PosixException(Errno error, string call)
    : IOException($"{call} failed: {Marshal.GetPInvokeErrorMessage((int)error)}")
{
    public Errno Error => error;
}
