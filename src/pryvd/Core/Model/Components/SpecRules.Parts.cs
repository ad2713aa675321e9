namespace Pryvd.Model.Components;

/// <summary>Validation of components that consist of several services (parts).</summary>
public static partial class SpecRules
{
    private const int MaxAddressLength = 45;

    /// <summary>Name of the parent folder for data that belongs to only one of an instance's services.</summary>
    public const string PrivateFolders = "parts";

    private static IReadOnlyList<SpecError> ValidateWithParts(ComponentSpec spec, bool hasVars) =>
        [
            .. Identity(spec),
            .. spec.Unit.Count > 0
                ?
                [
                    new SpecError(
                        "unit",
                        "a component with 'parts' runs processes or containers, not systemd units; remove 'unit'"
                    ),
                ]
                : Array.Empty<SpecError>(),
            .. Parts(spec, hasVars),
            .. Ports(spec),
            .. PortsOfParts(spec),
            .. PrivateNetworkKeys(spec),
            .. Addresses(spec),
            .. PartsOnSeveralNodes(spec, hasVars),
            .. ReplicatedParts(spec),
            .. ScheduledParts(spec),
            .. Placement(spec),
            .. Update(spec),
            .. Routes(spec),
            .. Cloning(spec),
            .. Size(spec),
        ];

    private static IEnumerable<SpecError> Parts(ComponentSpec spec, bool hasVars)
    {
        // Sum the counts instead of enumerating the processes, because an invalid component file may request billions of
        // processes.
        if (spec.Parts.Sum(part => Math.Max(1L, part.Count)) is > SpecLimits.Parts and var processCount)
        {
            yield return TooMany("parts", (int)Math.Min(processCount, int.MaxValue), SpecLimits.Parts);
        }

        foreach (var part in spec.Parts)
        {
            var path = $"parts.{part.Name}";
            if (!IsComponentName(part.Name) || spec.Parts.Count(other => other.Name == part.Name) > 1)
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(part.Name, 64)}' is not a valid, unique part name; use at most "
                        + $"{SpecLimits.NameCharacters} letters, digits and ._-, starting with a letter or digit"
                );
            }

            foreach (var error in Part(PartAssignments.SpecOf(spec, part), hasVars).Concat(PartReferences(spec, part)))
            {
                yield return error with
                {
                    Path = $"{path}.{error.Path}",
                };
            }
        }

        if (FindDependencyCycle(spec) is { } cycle)
        {
            yield return new SpecError(
                $"parts.{cycle}.after",
                "these parts wait for each other, so none would ever start; remove one from 'after'"
            );
        }
    }

    /// <summary>Validates one service (part) of a component, without regard to the other parts.</summary>
    private static IEnumerable<SpecError> Part(ComponentSpec part, bool hasVars) =>
        [
            .. part.Driver == Driver.Systemd
                ? [new SpecError("driver", "a component with 'parts' cannot use the systemd driver; remove 'driver'")]
                : Array.Empty<SpecError>(),
            .. part.EachBoot
                ?
                [
                    new SpecError(
                        "run",
                        "use 'run: once' here: a part already runs at each start of its instance, including after each reboot"
                    ),
                ]
                : Array.Empty<SpecError>(),
            .. Artifact(part),
            .. Image(part, isPart: true),
            .. Container(part, hasVars),
            .. Commands(part, hasVars),
            .. Environment(part, hasVars, isPart: true),
            .. Files(part, hasVars),
            .. Bundles(part),
            .. Checks(part, hasVars),
            .. Limits(part),
            .. Policies(part),
            .. Hooks(part, hasVars),
        ];

    private static IEnumerable<SpecError> ScheduledParts(ComponentSpec spec) =>
        from part in spec.Parts
        let error = part.Schedule is null ? null : ValidateScheduledPart(spec, part)
        where error is not null
        select new SpecError($"parts.{part.Name}.schedule", error);

    private static string? ValidateScheduledPart(ComponentSpec spec, PartSpec part)
    {
        if (part.Schedule is { At.Length: 0 or > ScheduleCharacters } or { Zone.Length: 0 or > ScheduleCharacters })
        {
            return $"a schedule and its time zone must each have 1 to {ScheduleCharacters} characters";
        }

        if (spec.Schedule is not null || spec.Parts.All(other => RunOnce.AppliesTo(other) || other.RunsApart))
        {
            return "a scheduled service needs another one beside it that keeps running and has no replicas; without one, put 'schedule' at the top";
        }

        if (spec.IsReplicated || !RunOnce.AppliesTo(part) || part is not { Count: 1, Nodes: 1, Replicas: 1 })
        {
            return "a scheduled service is one process that exits after each run; remove 'replicas', 'nodes' and 'count'";
        }

        if (spec.Ports.Any(port => port.Part == part.Name) || spec.Hooks.Values.Any(hook => hook.Part == part.Name))
        {
            return "a scheduled service is stopped between its runs, so it can have neither ports nor hooks";
        }

        return
            spec.Parts.FirstOrDefault(other => other.After.ContainsKey(part.Name) || other.Network == part.Name) is { } dependent
            ? $"{dependent.Name} depends on {part.Name}, which is stopped between its runs; remove that dependency"
            : null;
    }

    /// <summary>Validates the references from one service (part) of a component to its other parts.</summary>
    private static IEnumerable<SpecError> PartReferences(ComponentSpec spec, PartSpec part)
    {
        if (part.Name == HookNames.Release && spec.Hooks.ContainsKey(HookNames.Release))
        {
            yield return new SpecError("", $"'{HookNames.Release}' is the name of a hook of this component; rename the part");
        }

        if (part.Count is < 1 or > SpecLimits.PartCount)
        {
            yield return new SpecError("count", $"count is {part.Count}; a part runs 1 to {SpecLimits.PartCount} processes");
        }
        else if (
            Enumerable
                .Range(2, part.Count - 1)
                .Select(number => ComponentSpec.NameOfCopy(part.Name, number))
                .FirstOrDefault(name => spec.Parts.Any(other => other.Name == name || other.Names.Contains(name))) is
            { } copy
        )
        {
            yield return new SpecError(
                "count",
                $"the name {copy} is needed for an additional process of this part, but another part already uses it; rename the other part"
            );
        }

        foreach (var (name, stage) in part.After)
        {
            if (name == part.Name || spec.Parts.FirstOrDefault(other => other.Name == name) is not { } other)
            {
                yield return new SpecError(
                    $"after.{name}",
                    $"there is no other part '{Clip.To(name, 64)}'; the parts are {string.Join(", ", spec.Parts.Select(item => item.Name))}"
                );
            }
            else if (stage == PartStage.Done && !RunOnce.AppliesTo(other))
            {
                yield return new SpecError(
                    $"after.{name}",
                    $"{name} is never done, because it is restarted when it exits. Add 'run: once' to that part, or "
                        + $"wait until it is {PartStage.Healthy.Word()}"
                );
            }
        }

        if (part.Network.Length > 0 && part.Image is null)
        {
            yield return new SpecError(
                "network",
                "a part that is not a container always uses the node's network; remove 'network'"
            );
        }
        else if (
            part.Network is not ("" or PartNetwork.Node or PartNetwork.None)
            && !spec.Parts.Any(other => other.Name == part.Network && other is { Image: not null, Network: "" } && other != part)
        )
        {
            yield return new SpecError(
                "network",
                $"'{Clip.To(part.Network, 64)}' is not a container with its own network; use {PartNetwork.Node}, {PartNetwork.None} or the name of such a part"
            );
        }

        if (
            part.Names.FirstOrDefault(name =>
                !IsComponentName(name)
                || spec.Parts.Any(other => other.Name == name || (other != part && other.Names.Contains(name)))
            ) is
            { } conflict
        )
        {
            yield return new SpecError(
                "names",
                $"'{Clip.To(conflict, 64)}' is not a valid, unique name; use letters, digits and ._-, and not a name of another part"
            );
        }

        foreach (var (path, folder) in part.Folders)
        {
            if (!IsFolderName(folder))
            {
                yield return new SpecError(
                    $"data.{folder}",
                    $"'{Clip.To(folder, 64)}' is not a valid folder name; use letters, digits and ._-, starting with a "
                        + $"letter or digit, and not '{PrivateFolders}'. For a folder inside another one, append its path: "
                        + "files/incoming"
                );
            }
            else if (part.Image?.Data.Contains(path, StringComparer.Ordinal) == false || (part.Image is null && path.Length > 0))
            {
                yield return new SpecError(
                    $"data.{folder}",
                    "each data folder of a container needs a path inside the container, and a plain process can have "
                        + "only one data folder"
                );
            }
        }
    }

    private static bool IsFolderName(string name) =>
        name.Split('/') is [var top, ..]
        && IsFileName(top)
        && (top != PrivateFolders || name.Count(c => c == '/') >= 2)
        && (top.Length == name.Length || IsFolderPath($"/{name}"));

    /// <summary>
    /// Returns true if a data path in the container needs its own mount. It needs none if it lies inside another data path and
    /// has no folder name of its own. Its files are then stored in the outer path's folder.
    /// </summary>
    /// <param name="path">The path in the container.</param>
    /// <param name="all">All container paths that are declared as data.</param>
    /// <param name="folders">Maps container paths to the names of their data folders.</param>
    public static bool IsMount(string path, IEnumerable<string> all, IReadOnlyDictionary<string, string> folders) =>
        folders.ContainsKey(path) || !all.Any(other => path.StartsWith(other + "/", StringComparison.Ordinal));

    /// <summary>Checks that fixed addresses are unique and all in the same network.</summary>
    private static IEnumerable<SpecError> Addresses(ComponentSpec spec)
    {
        var addressedParts = spec.Parts.Where(part => part.Address.Length > 0).ToList();
        foreach (var part in addressedParts)
        {
            if (ValidatePartAddress(part, addressedParts) is { } message)
            {
                yield return new SpecError($"parts.{part.Name}.address", message);
            }
        }
    }

    private static string? ValidatePartAddress(PartSpec part, List<PartSpec> addressedParts)
    {
        if (part.Image is null || part.Network.Length > 0)
        {
            return $"{part.Name} does not have its own address in the network of the instance; remove 'address'";
        }

        if (PartAddress.Parse(part.Address) is not { } range)
        {
            return $"'{Clip.To(part.Address, 64)}' is not a valid address in a container network; write it with its prefix length, such as 172.20.0.5/24";
        }

        if (
            addressedParts.Any(other =>
                other != part
                && PartAddress.Parse(other.Address) is { } theirs
                && (theirs.Network != range.Network || theirs.Address == range.Address)
            )
        )
        {
            return $"{part.Address} is already in use, or in a different subnet than the other containers, which all share one "
                + "network";
        }

        return null;
    }

    private static IEnumerable<SpecError> PortsOfParts(ComponentSpec spec)
    {
        foreach (var port in spec.Ports)
        {
            if (ValidatePartPort(spec, port) is { } message)
            {
                yield return new SpecError($"ports.{port.Name}", message);
            }
        }
    }

    private static string? ValidatePartPort(ComponentSpec spec, PortSpec port)
    {
        var part = spec.Parts.FirstOrDefault(item => item.Name == port.Part);
        if (part is null)
        {
            return $"the port must belong to one of the parts: write it as {{ part: {spec.Parts[0].Name}{(spec.Parts[0].Image is null ? "" : ", port: 80")} }}";
        }

        if (part.Network == PartNetwork.None)
        {
            return $"{part.Name} has no network; remove the port";
        }

        var hasOwnNetwork = part is { Image: not null, Network: not PartNetwork.Node };
        if (hasOwnNetwork && port.Inside is null)
        {
            return $"specify the port on which {part.Name} listens in its container: {{ part: {part.Name}, port: 80 }}";
        }

        if (!hasOwnNetwork && port.Inside is not null)
        {
            return $"{part.Name} listens directly on the node, on its assigned port; put the port number under 'node', and remove 'port'";
        }

        if (port.Inside is { } inside && IsOutOfRange(inside, 1, SpecLimits.MaxPort))
        {
            return $"{inside} is not a valid port; use a number from 1 to {SpecLimits.MaxPort}";
        }

        if (port.Address.Length == 0)
        {
            return null;
        }

        if (port.IsLocal)
        {
            return "'local' already sets the address; remove either 'local' or 'address'";
        }

        if (!hasOwnNetwork)
        {
            return $"{part.Name} listens directly on the node and chooses its own address; remove 'address'";
        }

        var invalid = port.Address.Split(',').FirstOrDefault(address => !IsAddress(address));
        return invalid is null ? null : $"'{Clip.To(invalid, 64)}' is not a valid IP address of a node, such as 10.0.0.1";
    }

    /// <summary>Returns true if the text looks like an IPv4 or IPv6 address, in the form that container engines accept.</summary>
    private static bool IsAddress(string text) =>
        PartAddress.ParseIPv4(text) is not null
        || (
            text.Length is > 1 and <= MaxAddressLength
            && text.Contains(':', StringComparison.Ordinal)
            && text.All(c => char.IsAsciiHexDigit(c) || c is ':' or '.')
        );

    /// <summary>
    /// Returns the name of a service (part) that can never start because of a dependency cycle, or null if there is no cycle.
    /// </summary>
    private static string? FindDependencyCycle(ComponentSpec spec)
    {
        var remaining = spec.Parts.ToList();
        while (
            remaining.RemoveAll(part =>
                !part.After.Keys.Append(part.Network).Any(name => remaining.Exists(other => other.Name == name))
            ) > 0
        )
        {
            // Each iteration removes the services that have no dependencies left. Those that remain are blocked by a cycle.
        }

        return remaining.FirstOrDefault()?.Name;
    }
}
