using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>Linux capabilities, which give a non-root process individual root privileges. See capabilities(7).</summary>
public static class Capabilities
{
    private const string Prefix = "CAP_";

    /// <summary>The index of each name is the kernel's number for the capability.</summary>
    public static readonly ImmutableArray<string> All =
    [
        "CHOWN",
        "DAC_OVERRIDE",
        "DAC_READ_SEARCH",
        "FOWNER",
        "FSETID",
        "KILL",
        "SETGID",
        "SETUID",
        "SETPCAP",
        "LINUX_IMMUTABLE",
        "NET_BIND_SERVICE",
        "NET_BROADCAST",
        "NET_ADMIN",
        "NET_RAW",
        "IPC_LOCK",
        "IPC_OWNER",
        "SYS_MODULE",
        "SYS_RAWIO",
        "SYS_CHROOT",
        "SYS_PTRACE",
        "SYS_PACCT",
        "SYS_ADMIN",
        "SYS_BOOT",
        "SYS_NICE",
        "SYS_RESOURCE",
        "SYS_TIME",
        "SYS_TTY_CONFIG",
        "MKNOD",
        "LEASE",
        "AUDIT_WRITE",
        "AUDIT_CONTROL",
        "SETFCAP",
        "MAC_OVERRIDE",
        "MAC_ADMIN",
        "SYSLOG",
        "WAKE_ALARM",
        "BLOCK_SUSPEND",
        "AUDIT_READ",
        "PERFMON",
        "BPF",
        "CHECKPOINT_RESTORE",
    ];

    /// <summary>Converts a name to upper case and removes the CAP_ prefix.</summary>
    public static string Normalize(string text) =>
        text.ToUpperInvariant() is var name && name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..] : name;

    /// <summary>Returns the kernel's bit mask for the capabilities.</summary>
    public static ulong Mask(IEnumerable<string> names) =>
        names.Aggregate(0UL, (mask, name) => mask | (1UL << All.IndexOf(name)));
}
