namespace Pryvd.Guard.Native;

/// <summary>Numbers of signals, the same on x86-64 and arm64.</summary>
internal static class PosixSignals
{
    public const int HangUp = 1;
    public const int Kill = 9;
    public const int Terminate = 15;
    public const int Continue = 18;
    public const int Stop = 19;
    public const int Highest = 64;

    // Real-time signals 32 and 33 are reserved for the C library's threads.
    private const int FirstRealTime = 34;
    private const string RealTime = "RTMIN+";

    private static readonly string[] _names =
    [
        "",
        "HUP",
        "INT",
        "QUIT",
        "ILL",
        "TRAP",
        "ABRT",
        "BUS",
        "FPE",
        "KILL",
        "USR1",
        "SEGV",
        "USR2",
        "PIPE",
        "ALRM",
        "TERM",
        "STKFLT",
        "CHLD",
        "CONT",
        "STOP",
        "TSTP",
        "TTIN",
        "TTOU",
        "URG",
        "XCPU",
        "XFSZ",
        "VTALRM",
        "PROF",
        "WINCH",
        "IO",
        "PWR",
        "SYS",
    ];

    /// <summary>Parses a signal given as SIGTERM, TERM or 15. Returns 0 if it is not a valid signal.</summary>
    public static int NumberOf(string signal)
    {
        if (int.TryParse(signal, out var number))
        {
            return number is > 0 and <= Highest ? number : 0;
        }

        var name = signal.StartsWith("SIG", StringComparison.Ordinal) ? signal[3..] : signal;
        if (name.StartsWith(RealTime, StringComparison.Ordinal))
        {
            return int.TryParse(name[RealTime.Length..], out var above) && above is > 0 and <= Highest - FirstRealTime
                ? FirstRealTime + above
                : 0;
        }

        return Math.Max(0, Array.IndexOf(_names, name, 1));
    }

    /// <summary>Returns the name of a signal, such as SIGTERM for 15, or its number if the signal has no name.</summary>
    public static string NameOf(int signal)
    {
        if (signal > 0 && signal < _names.Length)
        {
            return "SIG" + _names[signal];
        }

        return signal > FirstRealTime ? $"SIG{RealTime}{signal - FirstRealTime}" : $"{signal}";
    }
}
