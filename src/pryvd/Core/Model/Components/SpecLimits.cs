namespace Pryvd.Model.Components;

/// <summary>
/// The size limits of one component spec. All nodes must reject the same commands, so the limits may change only with a new
/// cluster version.
/// </summary>
public static class SpecLimits
{
    /// <summary>Maximum size of a spec's canonical JSON, in UTF-8 bytes.</summary>
    public const int Bytes = 64 << 10;

    /// <summary>Maximum size in bytes of a component's JSON if the component has several services.</summary>
    public const int BytesWithParts = 1 << 20;

    public const int NameCharacters = 63;

    public const int PortNameCharacters = 32;

    public const int Arguments = 1_024;

    public const int ArgumentCharacters = 64 << 10;

    /// <summary>Maximum length of a container setting. It is large because a seccomp profile is a single value.</summary>
    public const int SettingCharacters = 64 << 10;

    /// <summary>Maximum number of values of a container setting, such as labels.</summary>
    public const int SettingValues = 1_024;

    public const int DataPaths = 256;

    public const int PrepareSteps = 32;

    public const int Variables = 2_048;

    public const int ValueCharacters = 64 << 10;

    public const int Files = 256;

    public const int Parts = 64;

    public const int MinMtu = 576;

    public const int MaxMtu = 9_216;

    /// <summary>Maximum number of processes per service in one instance.</summary>
    public const int PartCount = 50;

    public const int Ports = 1_024;

    public const int Checks = 16;

    public const int PathCharacters = 1_024;

    public const int Constraints = 32;

    public const int ConstraintValues = 64;

    public const int SpreadDomains = 8;

    public const int Routes = 512;

    public const int HostCharacters = 253;

    public const int FileNameCharacters = 255;

    public const int MaxPort = 65_535;

    public const int MaxCpuMillis = 1_024_000;

    public const int MaxMemoryMb = 16 << 20;

    public const int MaxTasks = 4 << 20;

    public const long MaxArtifactBytes = 8L << 30;

    public const int SecondMs = 1_000;

    public const int HourMs = 3_600_000;

    public const int DayMs = 24 * HourMs;

    public const int WeekMs = 7 * DayMs;

    /// <summary>Maximum value of a check's threshold for consecutive failures.</summary>
    public const int CheckFailures = 1_000_000;

    public const long MinLogFileBytes = 64L << 10;

    public const long MaxLogFileBytes = 1L << 30;
}
