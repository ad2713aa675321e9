using System.Text.Json;
using System.Text.RegularExpressions;

namespace Pryvd.Model.Components;

/// <summary>What a container gets of its engine beside the usual, under the names that compose files have for it.</summary>
public static class ContainerSettings
{
    /// <summary>Stands beside the command in component files. Its words may name variables, as those of the command.</summary>
    public const string Entrypoint = "entrypoint";

    /// <summary>Of the folders that pryvd mounts, so no engine is told.</summary>
    public const string ReadOnlyData = "read_only_data";

    /// <summary>Paths of the machine.</summary>
    public const string Machine = "machine";

    /// <summary>What the engine mounts. It may name variables, as passwords are.</summary>
    public const string Shares = "shares";

    public const string Labels = "labels";

    public const string Terminal = "tty";

    /// <summary>Whether variables in a text are filled in. Labels may have <c>${1}</c> for a proxy that reads them, so only one with a variable of the cluster is.</summary>
    public static bool MayName(string setting, string text) => setting is Entrypoint or Shares || (setting == Labels && text.Contains($"${{{ClusterVariables.Prefix}", StringComparison.Ordinal));

    /// <summary>Whether nodes of 0.3 take all of what is stored.</summary>
    internal static bool AreFormer(JsonElement stored) => stored.EnumerateObject().All(setting =>
        All.FirstOrDefault(known => known.Name == setting.Name) is not { } known || setting.Value.EnumerateArray().All(text => known.IsFormer(text.GetString() ?? "")));

    public static readonly IReadOnlyList<ContainerSetting> All =
    [
        new("working_dir", ContainerSettingKind.Text, "^/", "a path such as /app", "Folder in which its program starts (default: the image's own)."),
        new("hostname", ContainerSettingKind.Text, "^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$", "a host name", "Its host name (default: the name of the part).") { Former = "^[A-Za-z0-9.-]+$" },
        new("extra_hosts", ContainerSettingKind.List, "^[A-Za-z0-9._-]+[:=][0-9A-Fa-f.:\\[\\]]+$|^[A-Za-z0-9._-]+[:=]host-gateway$", "NAME:ADDRESS", "More names with their addresses: NAME:ADDRESS, or NAME:host-gateway for the node."),
        new("dns", ContainerSettingKind.List, "^[0-9A-Fa-f.:]+$", "an IP address", "Name servers (default: those of the node)."),
        new(Machine, ContainerSettingKind.List, "^/[^:]*:/[^:]+(:(ro|r?(slave|shared|private))(,(ro|r?(slave|shared|private)))*)?$", "PATH:PATH, PATH:PATH:ro or PATH:PATH:rslave", "Files and folders of the machine, with their paths in the container: /run/docker.sock:/run/docker.sock. They stay where they are when the instance moves. With rslave it sees what is mounted there later.") { Former = "^/[^:]*:/[^:]+(:ro)?$" },
        new("tmpfs", ContainerSettingKind.List, "^/[^:]+(:.+)?$", "a path such as /run", "Folders in memory, such as /run or /run:size=64m."),
        new("shm_size", ContainerSettingKind.Size, "^[0-9]+$", "a size", "Size of /dev/shm (default: the engine's, mostly 64MiB)."),
        new("ulimits", ContainerSettingKind.List, "^[a-z]+=-?[0-9]{1,18}(:-?[0-9]{1,18})?$", "NAME=SOFT:HARD", "Limits of its processes, such as nofile=65536 or memlock=-1:-1."),
        new("sysctls", ContainerSettingKind.List, "^[a-z0-9_.-]+=", "NAME=VALUE", "Settings of its kernel namespaces, such as net.core.somaxconn=1024."),
        new("devices", ContainerSettingKind.List, "^/[^:]+(:/[^:]+(:[rwm]+)?)?$", "a device such as /dev/dri", "Devices of the machine, such as /dev/dri or /dev/ttyUSB0:/dev/ttyACM0."),
        new("gpus", ContainerSettingKind.Text, "^(all|[0-9]{1,3}|device=[A-Za-z0-9._/=-]+(,[A-Za-z0-9._/=-]+)*)$", "all, a number, or device=ID,ID", "Graphics processors that it gets: all, how many, or which: device=0,2.") { Former = "^(all|[0-9]{1,3})$" },
        new("cap_add", ContainerSettingKind.List, "^[A-Za-z_]+$", "a capability such as NET_ADMIN", "More capabilities, such as NET_ADMIN."),
        new("cap_drop", ContainerSettingKind.List, "^[A-Za-z_]+$", "a capability, or ALL", "Capabilities that it does not get; ALL for all."),
        new("group_add", ContainerSettingKind.List, "^[A-Za-z0-9_.-]+$", "a group", "More groups of its user, by name or number."),
        new("security_opt", ContainerSettingKind.List, "^[a-z]", "an option such as no-new-privileges:true", "Options of the engine's confinement, such as no-new-privileges:true.") { Former = "^(?!systempaths)[a-z]" },
        new("privileged", ContainerSettingKind.Flag, "^true$", "true or false", "Whether it has all rights on the machine (default false)."),
        new("read_only", ContainerSettingKind.Flag, "^true$", "true or false", "Whether it can write into its data and tmpfs alone (default false)."),
        new("init", ContainerSettingKind.Flag, "^true$", "true or false", "Whether a small init takes care of processes that its program leaves behind (default false)."),
        new("ipc", ContainerSettingKind.Text, "^(host|private|shareable)$", "host, private or shareable", "host: it shares memory and semaphores with the machine."),
        new("pid", ContainerSettingKind.Text, "^host$", "host", "host: it sees all processes of the machine."),
        new(Labels, ContainerSettingKind.List, "^(?!pryvd\\.)[^=]+(=|$)", "NAME=VALUE", "Labels, for programs that ask the engine for them. They may name variables of the cluster.") { Former = @"^(?!.*\$\{var\.)" },
        new(ReadOnlyData, ContainerSettingKind.List, "^/", "a path such as /srv/files", "Paths of its data that it can only read."),
        new(Shares, ContainerSettingKind.List, @"^\S+ /\S+ \S+( \S+)?$", "DEVICE PATH TYPE OPTIONS", "What the engine mounts for it, written as in fstab, such as :/films /films nfs addr=10.0.0.9,ro. It neither moves with the instance nor is in backups."),
        new(Terminal, ContainerSettingKind.Flag, "^true$", "true or false", "Whether its program has a terminal (default false)."),
        new("stdin_open", ContainerSettingKind.Flag, "^true$", "true or false", "Whether its program waits for input, which nobody gives (default false)."),
        new("domainname", ContainerSettingKind.Text, "^[A-Za-z0-9][A-Za-z0-9.-]{0,252}$", "a domain", "The domain of its host name."),
        new("dns_search", ContainerSettingKind.List, "^[A-Za-z0-9._-]+$", "a domain", "Domains in which it looks for short names."),
        new("dns_opt", ContainerSettingKind.List, "^[a-z]", "an option such as ndots:1", "Options for its look-ups, such as ndots:1."),
        new("cpuset", ContainerSettingKind.Text, "^[0-9]+([,-][0-9]+)*$", "cores such as 0-3 or 0,2", "The cores on which it runs, such as 0-3."),
        new("cpu_shares", ContainerSettingKind.Text, "^[0-9]{1,6}$", "a number, 1024 for the usual share", "Its weight when others want the processor, too (default 1024)."),
        new("memswap_limit", ContainerSettingKind.Text, "^(-1|[0-9]{1,18})$", "a number of bytes, or -1 for no limit", "Memory and swap together, in bytes; -1 for as much swap as there is."),
        new("mem_swappiness", ContainerSettingKind.Text, "^(100|[0-9]{1,2})$", "a number from 0 to 100", "How readily its memory is swapped out, from 0 to 100."),
        new("oom_score_adj", ContainerSettingKind.Text, "^-?(1000|[0-9]{1,3})$", "a number from -1000 to 1000", "How readily the kernel ends it when memory runs out, from -1000 to 1000."),
        new("device_cgroup_rules", ContainerSettingKind.List, "^[abc] ", "a rule such as c 189:* rmw", "Devices that it may use when they appear, such as c 189:* rmw."),
        new("runtime", ContainerSettingKind.Text, "^[A-Za-z0-9]", "a runtime of the engine", "Runtime of the engine that runs it, such as nvidia."),
        new("cgroup_parent", ContainerSettingKind.Text, "^[A-Za-z0-9/]", "a control group", "The control group above its own."),
        new("cgroup", ContainerSettingKind.Text, "^(host|private)$", "host or private", "host: it sees the control groups of the machine."),
        new("userns_mode", ContainerSettingKind.Text, "^[a-z]", "host", "host: its users are those of the machine."),
        new("uts", ContainerSettingKind.Text, "^host$", "host", "host: it has the host name of the machine."),
        new("storage_opt", ContainerSettingKind.List, "^[a-z_.]+=", "NAME=VALUE", "Options for its layer, such as size=10G."),
    ];
}

public enum ContainerSettingKind
{
    Text,
    List,
    Flag,

    /// <summary>In bytes.</summary>
    Size,
}

/// <param name="Form">What each of its texts must be like.</param>
/// <param name="Expected">The same in words.</param>
/// <param name="Meaning">For people.</param>
public sealed record ContainerSetting(string Name, ContainerSettingKind Kind, string Form, string Expected, string Meaning)
{
    /// <summary>Until 0.6: what nodes of 0.3 take, where that is less.</summary>
    public string Former { get; init; } = "";

    public bool Fits(string text) => Regex.IsMatch(text, Form, RegexOptions.CultureInvariant);

    /// <summary>Whether nodes of 0.3 take it, too.</summary>
    public bool IsFormer(string text) => text.Length <= SpecLimits.ArgumentCharacters && Regex.IsMatch(text, Former, RegexOptions.CultureInvariant);
}
