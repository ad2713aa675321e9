namespace Pryvd.Model.Components;

/// <summary>Validation of commands, environment, ports and checks.</summary>
public static partial class SpecRules
{
    private static readonly System.Buffers.SearchValues<char> VariableCharacters = System.Buffers.SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
    );

    private static IEnumerable<SpecError> Commands(ComponentSpec spec, bool hasVars)
    {
        if (spec.Image is null || spec.Command.Count > 0)
        {
            foreach (
                var error in Command(
                    spec,
                    "command",
                    spec.Command,
                    VariablesOfInstance(spec).Concat(spec.Environment.Keys),
                    hasVars
                )
            )
            {
                yield return error;
            }
        }

        if (spec.Prepare.Count > SpecLimits.PrepareSteps)
        {
            yield return TooMany("prepare", spec.Prepare.Count, SpecLimits.PrepareSteps);
        }

        for (var i = 0; i < spec.Prepare.Count; i++)
        {
            foreach (
                var error in Command(
                    spec,
                    $"prepare[{i}].command",
                    spec.Prepare[i].Command,
                    PrepareVariables.Concat(spec.Environment.Keys),
                    hasVars
                )
            )
            {
                yield return error;
            }

            if (Time($"prepare[{i}].timeout", spec.Prepare[i].TimeoutMs, SpecLimits.SecondMs, SpecLimits.HourMs) is { } time)
            {
                yield return time;
            }
        }
    }

    private static IEnumerable<SpecError> Command(
        ComponentSpec spec,
        string path,
        IReadOnlyList<string> command,
        IEnumerable<string> available,
        bool hasVars
    )
    {
        if (command.Count == 0 || command[0].Length == 0)
        {
            yield return new SpecError(
                path,
                "the command is empty; give a list such as [./core, --port, \"${PRYVD_PORT_HTTP}\"]"
            );
            yield break;
        }

        if (command.Count > SpecLimits.Arguments)
        {
            yield return TooMany(path, command.Count, SpecLimits.Arguments);
        }

        if (
            spec.Artifact is null
            && command[0].Contains('/')
            && !command[0].StartsWith('/')
            && !command[0].StartsWith("${", StringComparison.Ordinal)
        )
        {
            yield return new SpecError(
                path,
                $"'{Clip.To(command[0], 64)}' is a path in the artifact, but there is no artifact; add 'artifact', or "
                    + "give an absolute path"
            );
        }

        for (var i = 0; i < command.Count; i++)
        {
            if (command[i].Length > SpecLimits.ArgumentCharacters || command[i].Contains('\0'))
            {
                yield return new SpecError(
                    $"{path}[{i}]",
                    $"an argument may have at most {SpecLimits.ArgumentCharacters} characters and must not contain a "
                        + "NUL character"
                );
            }

            if (UnknownVariable(command[i], available, hasVars) is { } unknown)
            {
                yield return new SpecError($"{path}[{i}]", unknown);
            }
        }
    }

    private static IEnumerable<SpecError> Environment(ComponentSpec spec, bool hasVars, bool isPart = false)
    {
        if (spec.Environment.Count > SpecLimits.Variables)
        {
            yield return TooMany("environment", spec.Environment.Count, SpecLimits.Variables);
        }

        foreach (var (name, value) in spec.Environment)
        {
            if (!IsVariableName(name) && !(isPart && spec.Image is not null && IsNameInContainer(name)))
            {
                yield return new SpecError(
                    $"environment.{name}",
                    $"'{Clip.To(name, 64)}' is not a valid variable name; use at most {Names.MaxName} letters, digits and _, not starting with a digit"
                );
            }
            else if (name.StartsWith(InstanceVariables.Prefix, StringComparison.Ordinal))
            {
                yield return new SpecError(
                    $"environment.{name}",
                    $"names that start with {InstanceVariables.Prefix} are reserved for the cluster; choose another name"
                );
            }

            if (value.Length > SpecLimits.ValueCharacters || value.Contains('\0'))
            {
                yield return new SpecError(
                    $"environment.{name}",
                    $"a value may have at most {SpecLimits.ValueCharacters} characters and must not contain a NUL character"
                );
            }

            if (UnknownVariable(value, VariablesOfInstance(spec), hasVars) is { } unknown)
            {
                yield return new SpecError($"environment.{name}", unknown);
            }
        }
    }

    public static bool IsVariableName(string name) =>
        name.Length is > 0 and <= Names.MaxName
        && name.AsSpan().IndexOfAnyExcept(VariableCharacters) < 0
        && !char.IsAsciiDigit(name[0]);

    /// <summary>Container engines accept almost any variable name, and some programs read names such as discovery.type.</summary>
    private static bool IsNameInContainer(string name) =>
        name.Length is > 0 and <= Names.MaxName && name.AsSpan().IndexOfAny("=\0 \n") < 0;

    private static IEnumerable<string> VariablesOfInstance(ComponentSpec spec) =>
        InstanceVariables
            .Common.Except(spec.Image is null ? [] : InstanceVariables.HostPaths, StringComparer.Ordinal)
            .Concat(spec.Files.Select(_ => InstanceVariables.Files).Take(1))
            .Concat(spec.Ports.Select(port => InstanceVariables.PortOf(port.Name)))
            .Concat(InstanceVariables.ForReplicas(spec));

    /// <summary>
    /// The variables that a setup command ('prepare' step) may use. Per-instance variables are excluded, because the command runs
    /// once for all instances of a version.
    /// </summary>
    private static IEnumerable<string> PrepareVariables =>
        InstanceVariables.Common.Except(InstanceVariables.PerInstance, StringComparer.Ordinal);

    private static string? UnknownVariable(string text, IEnumerable<string> available, bool hasVars)
    {
        var unknown = Placeholders
            .NamesIn(text)
            .FirstOrDefault(name =>
                !available.Contains(name, StringComparer.Ordinal) && !(hasVars && ClusterVariables.IsName(name))
            );
        var clusterVariables = hasVars ? ", and var.KEY for variables of the cluster" : "";
        return unknown is null
            ? null
            : $"${{{Clip.To(unknown, 64)}}} is not defined here; the available variables are "
                + $"{string.Join(", ", available)}{clusterVariables}. For the literal text write $${{...}}";
    }

    private static IEnumerable<SpecError> Ports(ComponentSpec spec)
    {
        if (spec.Ports.Count > SpecLimits.Ports)
        {
            yield return TooMany("ports", spec.Ports.Count, SpecLimits.Ports);
        }

        var variables = new HashSet<string>(StringComparer.Ordinal);
        var numbers = new HashSet<int>();
        foreach (var (name, number) in spec.Ports)
        {
            var path = $"ports.{name}";
            if (!IsPortName(name))
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(name, 64)}' is not a valid port name; use at most {SpecLimits.PortNameCharacters} "
                        + "letters, digits, - and _, starting with a letter"
                );
            }
            else if (!variables.Add(InstanceVariables.PortOf(name)))
            {
                yield return new SpecError(
                    path,
                    $"two ports would use the variable {InstanceVariables.PortOf(name)}; rename one"
                );
            }

            if (number is { } value && IsOutOfRange(value, 1, SpecLimits.MaxPort))
            {
                yield return new SpecError(
                    path,
                    $"{value} is not a valid port; use auto or a number from 1 to {SpecLimits.MaxPort}"
                );
            }
            else if (number is { } fixedPort && !numbers.Add(fixedPort))
            {
                yield return new SpecError(path, $"port {fixedPort} is listed twice; give each port its own number, or auto");
            }
        }
    }

    private static bool IsPortName(string name) =>
        name.Length is > 0 and <= SpecLimits.PortNameCharacters
        && Names.IsName(name)
        && char.IsAsciiLetter(name[0])
        && !name.Contains('.');

    private static IEnumerable<SpecError> Checks(ComponentSpec spec, bool hasVars)
    {
        if (spec.Checks.Count > SpecLimits.Checks)
        {
            yield return TooMany("checks", spec.Checks.Count, SpecLimits.Checks);
        }

        for (var i = 0; i < spec.Checks.Count; i++)
        {
            if (spec.Checks.Take(i).Any(other => other.Name == spec.Checks[i].Name))
            {
                yield return new SpecError(
                    $"checks[{i}]",
                    $"two checks are named '{Clip.To(spec.Checks[i].Name, 64)}'; rename one"
                );
            }

            foreach (var error in Check(spec, spec.Checks[i], $"checks[{i}]", hasVars))
            {
                yield return error;
            }
        }
    }

    private static IEnumerable<SpecError> Check(ComponentSpec spec, CheckSpec check, string path, bool hasVars)
    {
        if (!Names.IsName(check.Name))
        {
            yield return new SpecError(
                $"{path}.name",
                $"'{Clip.To(check.Name, 64)}' is not a valid check name; use letters, digits and ._-"
            );
        }

        var usesPort = check.IsHttp || check.Kind is CheckKind.Tcp or CheckKind.Grpc;
        if (usesPort && NoSuchPort(spec, check.Port) is { } noPort)
        {
            yield return new SpecError(check.Kind == CheckKind.Tcp ? $"{path}.tcp" : $"{path}.port", noPort);
        }

        if (check.IsHttp && (!check.Path.StartsWith('/') || check.Path.AsSpan().IndexOfAny(" \r\n\t\0#") >= 0))
        {
            yield return new SpecError(
                $"{path}.{check.Kind.Word()}",
                $"'{Clip.To(check.Path, 64)}' is not a valid path; it must start with / and have no spaces"
            );
        }

        if (check.Path.Length > SpecLimits.PathCharacters)
        {
            yield return new SpecError(path, $"a path or service name may have at most {SpecLimits.PathCharacters} characters");
        }

        if (check.Kind == CheckKind.Command)
        {
            foreach (
                var error in Command(
                    spec,
                    $"{path}.command",
                    check.Command,
                    VariablesOfInstance(spec).Concat(spec.Environment.Keys),
                    hasVars
                )
            )
            {
                yield return error;
            }
        }

        foreach (var error in CheckTimes(check, path))
        {
            yield return error;
        }
    }

    private static IEnumerable<SpecError> CheckTimes(CheckSpec check, string path)
    {
        SpecError?[] errors =
        [
            Time($"{path}.every", check.IntervalMs, 100, SpecLimits.WeekMs),
            Time($"{path}.timeout", check.TimeoutMs, 10, SpecLimits.DayMs),
            IsOutOfRange(check.Failures, 1, SpecLimits.CheckFailures)
                ? new SpecError($"{path}.failures", $"failures must be from 1 to {SpecLimits.CheckFailures}")
                : null,
            IsOutOfRange(check.Successes, 1, 100) ? new SpecError($"{path}.successes", "successes must be from 1 to 100") : null,
            Time($"{path}.startup", check.StartupMs, 0, SpecLimits.WeekMs),
        ];
        return errors.OfType<SpecError>();
    }
}
