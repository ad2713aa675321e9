using System.Text.RegularExpressions;

namespace Pryvd.Model.Components;

/// <summary>Additional container engine options, named as in compose files.</summary>
public static class ContainerSettings
{
    /// <summary>
    /// The 'entrypoint' setting, which component files specify at the same level as 'command'. Its arguments may reference
    /// variables.
    /// </summary>
    public const string Entrypoint = "entrypoint";

    /// <summary>
    /// The setting that lists data paths to mount read-only. pryvd applies this setting to its own mounts instead of passing it
    /// to the container engine.
    /// </summary>
    public const string ReadOnlyData = "read_only_data";

    /// <summary>The setting that lists data paths whose new folders do not get the image's files.</summary>
    public const string NoCopy = "no_copy";

    /// <summary>The setting that lists <see cref="CacheMount"/>s.</summary>
    public const string Caches = "caches";

    public const string Logging = "logging";

    /// <summary>Bind mounts of host paths.</summary>
    public const string Machine = "machine";

    /// <summary>Volumes that the engine mounts. They may reference variables, for example for passwords.</summary>
    public const string Shares = "shares";

    public const string Labels = "labels";

    public const string Terminal = "tty";

    /// <summary>
    /// Returns true if variables are expanded in the setting's value. Labels are expanded only if they reference a cluster
    /// variable, because a label may contain text such as <c>${1}</c> that is meant for a proxy.
    /// </summary>
    public static bool ExpandsVariables(string setting, string text) =>
        setting is Entrypoint or Shares
        || (setting == Labels && text.Contains($"${{{ClusterVariables.Prefix}", StringComparison.Ordinal));

    /// <summary>gVisor and Kata Containers have their own network stack, whose sockets the node cannot see.</summary>
    public static bool UseNodeKernel(IReadOnlyDictionary<string, IReadOnlyList<string>> settings) =>
        settings.GetValueOrDefault("runtime") is null or ["runc" or "crun" or "nvidia"];

    public static readonly IReadOnlyList<ContainerSetting> All =
    [
        new(
            "working_dir",
            ContainerSettingKind.Text,
            "^/",
            "a path such as /app",
            "Working directory of the container (default: the image's working directory)."
        ),
        new(
            "hostname",
            ContainerSettingKind.Text,
            "^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$",
            "a host name",
            "Host name of the container (default: the name of the part)."
        ),
        new(
            "extra_hosts",
            ContainerSettingKind.List,
            "^[A-Za-z0-9._-]+[:=][0-9A-Fa-f.:\\[\\]]+$|^[A-Za-z0-9._-]+[:=]host-gateway$",
            "NAME:ADDRESS",
            "Additional host entries: NAME:ADDRESS, or NAME:host-gateway for the node."
        ),
        new(
            "dns",
            ContainerSettingKind.List,
            "^[0-9A-Fa-f.:]+$",
            "an IP address",
            "Name servers (default: the node's name servers)."
        ),
        new(
            Machine,
            ContainerSettingKind.List,
            "^/[^:]*:/[^:]+(:(ro|r?(slave|shared|private))(,(ro|r?(slave|shared|private)))*)?$",
            "PATH:PATH, PATH:PATH:ro or PATH:PATH:rslave",
            "Host files and folders to mount in the container, such as /run/docker.sock:/run/docker.sock. They do not "
                + "move with the instance. With rslave the container also sees file systems that are mounted at that path "
                + "later."
        ),
        new(
            "tmpfs",
            ContainerSettingKind.List,
            "^/[^:]+(:.+)?$",
            "a path such as /run",
            "In-memory folders, such as /run or /run:size=64m."
        ),
        new(
            "shm_size",
            ContainerSettingKind.Size,
            "^[0-9]+$",
            "a size",
            "Size of /dev/shm (default: the container engine's default, usually 64MiB)."
        ),
        new(
            "ulimits",
            ContainerSettingKind.List,
            "^[a-z]+=-?[0-9]{1,18}(:-?[0-9]{1,18})?$",
            "NAME=SOFT:HARD",
            "Resource limits of the container's processes, such as nofile=65536 or memlock=-1:-1."
        ),
        new(
            "sysctls",
            ContainerSettingKind.List,
            "^[a-z0-9_.-]+=",
            "NAME=VALUE",
            "Namespaced kernel parameters, such as net.core.somaxconn=1024."
        ),
        new(
            "devices",
            ContainerSettingKind.List,
            "^/[^:]+(:/[^:]+(:[rwm]+)?)?$",
            "a device such as /dev/dri",
            "Host devices, such as /dev/dri or /dev/ttyUSB0:/dev/ttyACM0."
        ),
        new(
            "gpus",
            ContainerSettingKind.Text,
            "^(all|[0-9]{1,3}|device=[A-Za-z0-9._/=-]+(,[A-Za-z0-9._/=-]+)*)$",
            "all, a number, or device=ID,ID",
            "GPUs for the container: all, a count, or specific ones, such as device=0,2."
        ),
        new(
            "cap_add",
            ContainerSettingKind.List,
            "^[A-Za-z_]+$",
            "a capability such as NET_ADMIN",
            "Capabilities to add, such as NET_ADMIN."
        ),
        new("cap_drop", ContainerSettingKind.List, "^[A-Za-z_]+$", "a capability, or ALL", "Capabilities to drop, or ALL."),
        new(
            "group_add",
            ContainerSettingKind.List,
            "^[A-Za-z0-9_.-]+$",
            "a group",
            "Additional groups of the container's user, by name or number."
        ),
        new(
            "security_opt",
            ContainerSettingKind.List,
            "^[a-z]",
            "an option such as no-new-privileges:true",
            "Security options of the engine, such as no-new-privileges:true."
        ),
        new(
            "privileged",
            ContainerSettingKind.Flag,
            "^true$",
            "true or false",
            "Whether the container has full privileges on the host (default false)."
        ),
        new(
            "read_only",
            ContainerSettingKind.Flag,
            "^true$",
            "true or false",
            "Whether the container can write only to its data and tmpfs folders (default false)."
        ),
        new(
            "init",
            ContainerSettingKind.Flag,
            "^true$",
            "true or false",
            "Whether an init process reaps orphaned processes in the container (default false)."
        ),
        new(
            "ipc",
            ContainerSettingKind.Text,
            "^(host|private|shareable)$",
            "host, private or shareable",
            "host: share the host's shared memory and semaphores."
        ),
        new("pid", ContainerSettingKind.Text, "^host$", "host", "host: the container sees all processes of the host."),
        new(
            Labels,
            ContainerSettingKind.List,
            "^(?!pryvd\\.)[^=]+(=|$)",
            "NAME=VALUE",
            "Container labels, for programs that query the engine. They may reference cluster variables."
        ),
        new(ReadOnlyData, ContainerSettingKind.List, "^/", "a path such as /srv/files", "Data paths that are mounted read-only."),
        new(
            Shares,
            ContainerSettingKind.List,
            @"^\S+ /\S+ \S+( \S+)?$",
            "DEVICE PATH TYPE OPTIONS",
            "Volumes that the engine mounts, in fstab syntax, such as :/films /films nfs addr=10.0.0.9,ro. They do not "
                + "move with the instance and are not backed up."
        ),
        new(
            Terminal,
            ContainerSettingKind.Flag,
            "^true$",
            "true or false",
            "Whether the container gets a terminal (default false)."
        ),
        new(
            "stdin_open",
            ContainerSettingKind.Flag,
            "^true$",
            "true or false",
            "Whether the container's standard input stays open (default false)."
        ),
        new(
            "domainname",
            ContainerSettingKind.Text,
            "^[A-Za-z0-9][A-Za-z0-9.-]{0,252}$",
            "a domain",
            "Domain name of the container."
        ),
        new("dns_search", ContainerSettingKind.List, "^[A-Za-z0-9._-]+$", "a domain", "DNS search domains."),
        new(
            "dns_opt",
            ContainerSettingKind.List,
            "^[a-z]",
            "an option such as ndots:1",
            "DNS resolver options, such as ndots:1."
        ),
        new(
            "cpuset",
            ContainerSettingKind.Text,
            "^[0-9]+([,-][0-9]+)*$",
            "cores such as 0-3 or 0,2",
            "CPU cores that the container may use, such as 0-3."
        ),
        new(
            "cpu_shares",
            ContainerSettingKind.Text,
            "^[0-9]{1,6}$",
            "a number; the default is 1024",
            "Relative CPU weight under contention (default 1024)."
        ),
        new(
            "memswap_limit",
            ContainerSettingKind.Text,
            "^(-1|[0-9]{1,18})$",
            "a number of bytes, or -1 for no limit",
            "Limit of memory plus swap, in bytes; -1 for unlimited swap."
        ),
        new(
            "mem_swappiness",
            ContainerSettingKind.Text,
            "^(100|[0-9]{1,2})$",
            "a number from 0 to 100",
            "How readily the container's memory is swapped out, from 0 to 100."
        ),
        new(
            "oom_score_adj",
            ContainerSettingKind.Text,
            "^-?(1000|[0-9]{1,3})$",
            "a number from -1000 to 1000",
            "How readily the kernel kills the container when memory runs out, from -1000 to 1000."
        ),
        new(
            "device_cgroup_rules",
            ContainerSettingKind.List,
            "^[abc] ",
            "a rule such as c 189:* rmw",
            "Rules for devices that the container may use, including devices that are added later, such as c 189:* rmw."
        ),
        new(
            "runtime",
            ContainerSettingKind.Text,
            "^[A-Za-z0-9]",
            "a runtime of the engine",
            "Container runtime to use, such as nvidia."
        ),
        new(
            "cgroup_parent",
            ContainerSettingKind.Text,
            "^[A-Za-z0-9/]",
            "a control group",
            "Parent control group of the container."
        ),
        new(
            "cgroup",
            ContainerSettingKind.Text,
            "^(host|private)$",
            "host or private",
            "host: the container sees the control groups of the host."
        ),
        new("userns_mode", ContainerSettingKind.Text, "^[a-z]", "host", "host: use the user namespace of the host."),
        new("uts", ContainerSettingKind.Text, "^host$", "host", "host: use the host name of the machine."),
        new(
            "storage_opt",
            ContainerSettingKind.List,
            "^[a-z_.]+=",
            "NAME=VALUE",
            "Storage options for the container's writable layer, such as size=10G."
        ),
        new(Logging, ContainerSettingKind.Text, "^none$", "none", "none: the container's output is discarded."),
        new(
            NoCopy,
            ContainerSettingKind.List,
            "^/",
            "a path such as /srv/files",
            "Data paths that start empty, and not with the image's files."
        ),
        new(
            Caches,
            ContainerSettingKind.List,
            @"^[A-Za-z0-9_][A-Za-z0-9._-]{0,127}:(/(?!\.\.?(/|:|\z))[^:/\n]+)+(:ro)?\z",
            "NAME:PATH or NAME:PATH:ro",
            "Cache volumes, such as models:/var/cache/models. They stay on the node, are in no standby or backup, and start "
                + "empty elsewhere. Containers that use the same name share the files."
        ),
    ];
}

public enum ContainerSettingKind
{
    Text,
    List,
    Flag,

    /// <summary>A size in bytes.</summary>
    Size,
}

/// <summary>Defines one container setting.</summary>
/// <param name="Pattern">The regular expression that each value must match.</param>
/// <param name="Expected">Describes the pattern for error messages.</param>
/// <param name="Description">Help text.</param>
public sealed record ContainerSetting(string Name, ContainerSettingKind Kind, string Pattern, string Expected, string Description)
{
    public bool Matches(string text) => Regex.IsMatch(text, Pattern, RegexOptions.CultureInvariant);
}
