using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Schema;

namespace Pryvd.Model.Namespaces;

/// <summary>
/// Checks that a component runs only containers that have no access to their node or to other namespaces. A key that has no rule
/// here is refused. Commands apply this check, so a rule may change only with a new command set.
/// </summary>
internal static class Confinement
{
    private const int FirstUnprivilegedPort = 1024;

    /// <summary>The default numbers of the peer port, the dashboard, DNS and StatsD.</summary>
    public static readonly int[] DaemonPorts = [7411, 7412, 7453, 8125];

    /// <summary>Keys and stored fields with any value. The hooks, checks and commands of a container run inside it.</summary>
    private static readonly HashSet<string> HarmlessKeys = Words(
        "after allow_from archive artifact auto_update backup bundles cache checks command component constraints count each_boot each_node "
            + "entrypoint environment exclusive files home hooks image_check internal_networks isolated limits logs mtu name names networks nodes owner postgres_major "
            + "post_start pre_stop priority replicas resources restart routes run schedule spread standby standby_after standby_max_loss stays_in stop "
            + "disposable_volumes gate preferred_node routes_to_user_replicas update update_order user without_follower"
    );

    /// <summary>Keys and stored fields whose values <see cref="Check"/> examines.</summary>
    private static readonly HashSet<string> ExaminedKeys = Words(
        "clone container data driver folders image network parts ports separate"
    );

    /// <summary>A fixed address adds a route to the node, and an access log decides about the updates of other components.</summary>
    private static readonly HashSet<string> RefusedKeys = Words("address capabilities prepare traffic unit");

    /// <summary>Engines accept only the sysctls that belong to the container's own kernel namespaces.</summary>
    private static readonly HashSet<string> HarmlessSettings = Words(
        "caches cap_drop cpu_shares cpuset dns dns_opt dns_search domainname entrypoint extra_hosts group_add hostname init labels "
            + "logging mem_swappiness memswap_limit no_copy read_only read_only_data shm_size stdin_open storage_opt sysctls tty working_dir"
    );

    private static readonly HashSet<string> RefusedSettings = Words(
        "cgroup_parent device_cgroup_rules devices gpus machine pid privileged runtime shares userns_mode uts"
    );

    /// <summary>Docker grants these to every container. Files add them back after 'cap_drop: [ALL]'.</summary>
    private static readonly HashSet<string> DefaultCapabilities = Words(
        "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT"
    );

    private static readonly HashSet<string> TmpfsOptions = Words(
        "exec gid mode noatime nodev noexec nosuid nr_inodes ro rw size uid"
    );

    private static readonly Dictionary<string, Func<string, bool>> AllowedValues = new(StringComparer.Ordinal)
    {
        ["cap_add"] = value => DefaultCapabilities.Contains(Capabilities.Normalize(value)),
        ["cgroup"] = value => value == "private",
        ["ipc"] = value => value is "private" or "shareable",
        ["oom_score_adj"] = value => !value.StartsWith('-'),
        ["security_opt"] = value => value is "no-new-privileges" or "no-new-privileges:true" or "no-new-privileges=true",
        ["tmpfs"] = value => value.Split(':', ',').Skip(1).All(option => TmpfsOptions.Contains(option.Split('=')[0])),
        ["ulimits"] = value => value.Split('=')[0] is not ("rtprio" or "nice"),
    };

    /// <summary>Returns everything that gives the component access beyond its containers.</summary>
    public static IReadOnlyList<SpecError> Check(ComponentSpec spec)
    {
        spec = spec.WithAllParts();
        var errors = CheckKeys(spec).ToList();
        if (spec.Parts.Count == 0)
        {
            errors.AddRange(CheckProcess(spec, spec));
        }

        if (spec is { Parts.Count: 0, Image: not null })
        {
            errors.Add(new SpecError("image", "a container outside 'parts' uses the node's network; move it into a part"));
        }

        if (spec.Cloned is { } clone && NamespaceName.OfComponent(clone.Of) != NamespaceName.OfComponent(spec.Name))
        {
            errors.Add(new SpecError("clone", "a clone would read the data and variables of another namespace"));
        }

        errors.AddRange(
            from port in spec.Ports
            where IsReserved(spec, port)
            select new SpecError(
                $"ports.{port.Name}",
                $"port {port.Fixed} is reserved for the node; use a route or another number"
            )
        );
        errors.AddRange(
            from part in spec.Parts
            from error in CheckKeys(new ComponentSpec(part)).Concat(CheckProcess(spec, part))
            select error with
            {
                Path = $"parts.{part.Name}.{error.Path}",
            }
        );
        return errors;
    }

    /// <summary>Removes the read-only mounts of the node's time zone, which give no access to the node.</summary>
    public static ComponentSpec WithoutTimeZones(ComponentSpec spec)
    {
        spec = spec.WithAllParts();
        return spec with { Parts = [.. spec.Parts.Select(WithoutTimeZones)] };
    }

    private static PartSpec WithoutTimeZones(PartSpec part)
    {
        var mounts = part.Container.GetValueOrDefault(ContainerSettings.Machine, []);
        if (!mounts.Any(IsTimeZone))
        {
            return part;
        }

        var settings = part.Container.ToDictionary();
        settings[ContainerSettings.Machine] = [.. mounts.Where(mount => !IsTimeZone(mount))];
        return part with { Container = settings };
    }

    private static bool IsTimeZone(string mount) =>
        HostMount.Parse(mount) is { Source: var source, Options: HostMount.ReadOnly }
        && (
            source is "/etc/localtime" or "/etc/timezone"
            || $"{source}/".StartsWith("/usr/share/zoneinfo/", StringComparison.Ordinal)
        )
        && !source.Contains("..", StringComparison.Ordinal);

    public static bool HasRuleForKey(string key) => IsAccepted(key) || RefusedKeys.Contains(key);

    public static bool HasRuleForSetting(string name) =>
        HarmlessSettings.Contains(name) || AllowedValues.ContainsKey(name) || RefusedSettings.Contains(name);

    /// <summary>The firewall closes or redirects the ports of an instance, which would cut off ssh or the other nodes.</summary>
    private static bool IsReserved(ComponentSpec spec, PortSpec port) =>
        port.Fixed switch
        {
            null => false,
            80 or 443 => NamespaceName.IsQualified(spec.Name) || !port.IsPublic,
            { } number => number < FirstUnprivilegedPort || DaemonPorts.Contains(number),
        };

    private static bool IsAccepted(string key) => HarmlessKeys.Contains(key) || ExaminedKeys.Contains(key);

    private static IEnumerable<SpecError> CheckKeys(ComponentSpec spec) =>
        from field in SpecFields.Table.Fields
        where field.StoredName.Length > 0 && !IsAccepted(field.StoredName) && !field.IsSame(spec, field.Reset(spec))
        select new SpecError(field.StoredName, "this key affects the node; remove it");

    private static IEnumerable<SpecError> CheckProcess(ComponentSpec spec, ProcessSpec process)
    {
        if (process is not { Driver: Driver.Container, Image: not null })
        {
            yield return new SpecError("command", "a plain process or unit runs directly on the node; use an image");
        }

        if (process.Network == PartNetwork.Node)
        {
            yield return new SpecError("network", "the container uses the node's network; publish its ports instead");
        }

        // A container that has the outer folder could replace the inner one with a link just before the engine mounts it.
        foreach (
            var folder in process
                .Folders.Values.Where(name => name.Contains('/') && !IsLikeImageVolume(spec, name))
                .Order(StringComparer.Ordinal)
        )
        {
            yield return new SpecError("data", $"'{folder}' lies inside another volume; give it a volume of its own");
        }

        foreach (var (name, values) in process.Container.Where(setting => !HarmlessSettings.Contains(setting.Key)))
        {
            if (values.FirstOrDefault(value => AllowedValues.GetValueOrDefault(name)?.Invoke(value) != true) is { } refused)
            {
                yield return new SpecError($"container.{name}", $"'{Clip.To(refused, 64)}' gives access to the node; remove it");
            }
        }
    }

    /// <summary>
    /// An anonymous volume lies where the image could have declared one. Only in default does that give nothing new, because
    /// images may nest their volumes there.
    /// </summary>
    private static bool IsLikeImageVolume(ComponentSpec spec, string folder) =>
        !NamespaceName.IsQualified(spec.Name)
        && spec.Parts.Any(part =>
            part.Folders.Any(own => own.Value == folder && folder == $"{SpecRules.PrivateFolders}/{part.Name}{own.Key}")
        )
        && !spec
            .Parts.SelectMany(part => part.Folders.Values)
            .Any(outer => folder.StartsWith($"{outer}/", StringComparison.Ordinal));

    private static HashSet<string> Words(string text) => [.. text.Split(' ')];
}
