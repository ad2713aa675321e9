namespace Pryvd.Model.Components;

/// <summary>
/// The additional systemd settings that a component may specify, named as in systemd.exec(5), systemd.service(5), systemd.kill(5)
/// and systemd.resource-control(5). Settings that have their own key in the component file are excluded.
/// </summary>
public static class SystemdSettings
{
    public const string Type = "Type";
    public const string KillMode = "KillMode";
    public const string Stop = "ExecStop";

    /// <summary>Settings that may be repeated, with each value adding to the previous ones.</summary>
    private static readonly HashSet<string> Lists = SplitNames(
        """
        ExecCondition ExecStartPre ExecStartPost ExecReload ExecStop ExecStopPost
        SupplementaryGroups PassEnvironment UnsetEnvironment CapabilityBoundingSet SecureBits
        RuntimeDirectory StateDirectory CacheDirectory LogsDirectory ConfigurationDirectory
        RequiresMountsFor ReadWriteDirectories ReadOnlyDirectories InaccessibleDirectories ReadWritePaths ReadOnlyPaths
        InaccessiblePaths ExecPaths NoExecPaths TemporaryFileSystem BindPaths BindReadOnlyPaths MountImages ExtensionImages
        ExtensionDirectories
        SystemCallFilter SystemCallLog SystemCallArchitectures RestrictAddressFamilies RestrictNamespaces RestrictFileSystems
        RestrictNetworkInterfaces
        DeviceAllow IPAddressAllow IPAddressDeny SocketBindAllow SocketBindDeny IPIngressFilterPath IPEgressFilterPath BPFProgram
        IODeviceWeight IODeviceLatencyTargetSec IOReadBandwidthMax IOWriteBandwidthMax IOReadIOPSMax IOWriteIOPSMax
        LoadCredential LoadCredentialEncrypted SetCredential SetCredentialEncrypted ImportCredential
        """
    );

    private static readonly HashSet<string> Single = SplitNames(
        """
        Type PIDFile GuessMainPID BusName NotifyAccess FileDescriptorStoreMax FileDescriptorStorePreserve
        TimeoutStartSec TimeoutAbortSec TimeoutStartFailureMode RuntimeMaxSec RuntimeRandomizedExtraSec WatchdogSec WatchdogSignal
        RootDirectoryStartOnly PermissionsStartOnly
        KillMode SendSIGHUP SendSIGKILL FinalKillSignal OOMPolicy
        WorkingDirectory Group DynamicUser PAMName UMask KeyringMode OOMScoreAdjust TimerSlackNSec Personality CoredumpFilter IgnoreSIGPIPE MemoryKSM
        Nice CPUSchedulingPolicy CPUSchedulingPriority CPUSchedulingResetOnFork CPUAffinity NUMAPolicy NUMAMask IOSchedulingClass IOSchedulingPriority
        LimitCPU LimitFSIZE LimitDATA LimitSTACK LimitCORE LimitRSS LimitNOFILE LimitAS LimitNPROC LimitMEMLOCK LimitLOCKS
        LimitSIGPENDING LimitMSGQUEUE LimitNICE LimitRTPRIO LimitRTTIME
        RuntimeDirectoryMode RuntimeDirectoryPreserve StateDirectoryMode CacheDirectoryMode LogsDirectoryMode
        ConfigurationDirectoryMode TimeoutCleanSec
        RootDirectory RootImage RootImageOptions RootImagePolicy RootHash RootHashSignature RootVerity RootEphemeral MountAPIVFS MountFlags
        NoNewPrivileges ProtectSystem ProtectHome ProtectHostname ProtectClock ProtectKernelTunables ProtectKernelModules
        ProtectKernelLogs ProtectControlGroups ProtectProc ProcSubset
        PrivateTmp PrivateDevices PrivateNetwork PrivateIPC PrivateUsers PrivateMounts PrivatePIDs NetworkNamespacePath
        IPCNamespacePath BindLogSockets
        LockPersonality MemoryDenyWriteExecute RestrictRealtime RestrictSUIDSGID RemoveIPC SystemCallErrorNumber SELinuxContext
        AppArmorProfile SmackProcessLabel
        Delegate DelegateSubgroup DevicePolicy CPUWeight StartupCPUWeight CPUQuotaPeriodSec AllowedCPUs AllowedMemoryNodes
        StartupAllowedCPUs StartupAllowedMemoryNodes
        MemoryMin MemoryLow MemoryHigh MemorySwapMax MemoryZSwapMax MemoryZSwapWriteback StartupMemoryLow StartupMemoryHigh
        StartupMemoryMax StartupMemorySwapMax
        IOWeight StartupIOWeight ManagedOOMSwap ManagedOOMMemoryPressure ManagedOOMMemoryPressureLimit ManagedOOMPreference
        MemoryPressureWatch MemoryPressureThresholdSec
        StandardOutput StandardError TTYPath TTYReset TTYVHangup TTYRows TTYColumns TTYVTDisallocate UtmpIdentifier UtmpMode
        LogRateLimitIntervalSec LogRateLimitBurst LogLevelMax SyslogIdentifier SyslogFacility SyslogLevel
        """
    );

    public static IEnumerable<string> All => Lists.Concat(Single);

    public static bool IsList(string name) => Lists.Contains(name);

    /// <summary>Returns true if the value cannot spill over into another line of a unit file.</summary>
    public static bool IsOneLine(string text) => text.AsSpan().IndexOfAny("\0\n\r") < 0 && !text.EndsWith('\\');

    /// <summary>Returns the section of the unit file to which a setting belongs.</summary>
    public static string SectionOf(string name) => name == "RequiresMountsFor" ? "Unit" : "Service";

    /// <summary>Returns the allowed values of a setting, or null if validation is left to systemd.</summary>
    public static IReadOnlyList<string>? AllowedValues(string name) =>
        name switch
        {
            Type => ["simple", "exec", "forking", "notify", "notify-reload", "dbus", "idle"],
            KillMode => ["control-group", "mixed", "process", "none"],
            _ => null,
        };

    /// <summary>Returns the component file key that replaces a systemd setting, or null.</summary>
    public static string? KeyFor(string name) =>
        name switch
        {
            "ExecStart" => "command",
            "Environment" or "EnvironmentFile" => "environment",
            "User" => "user",
            "AmbientCapabilities" => "capabilities",
            "MemoryMax" or "MemoryLimit" or "CPUQuota" or "TasksMax" => "limits",
            "KillSignal" or "TimeoutStopSec" or "TimeoutSec" => "stop",
            _ when name.StartsWith("Restart", StringComparison.Ordinal)
                    || name.StartsWith("StartLimit", StringComparison.Ordinal) => "restart",
            _ => null,
        };

    private static HashSet<string> SplitNames(string text) =>
        [.. text.Split([' ', '\n', '\r'], StringSplitOptions.RemoveEmptyEntries)];
}
