using System.Text.RegularExpressions;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Specs;

namespace Pryvd.Operations;

/// <summary>
/// A database stores its password in its data, and its image reads the variable only when it creates the database. A rollback of
/// the code must therefore not give the services an earlier password.
/// </summary>
internal static partial class DatabasePasswords
{
    /// <summary>Returns the spec of an earlier version with the database passwords that are in use now.</summary>
    public static ComponentSpec Keep(ClusterState state, ComponentVersion target)
    {
        if (state.Running.Components.GetValueOrDefault(target.Component) is not { } current)
        {
            return target.Spec;
        }

        // A password that has never run was probably never set in the database.
        var history = state
            .Running.Versions.ForComponent(target.Component)
            .Where(item => item.Version >= target.Version)
            .ToList();
        var passwords = PasswordsOf(current.Spec);
        if (!history.Exists(item => item.Outcome == VersionOutcome.Ran && PasswordsOf(item.Spec).SetEquals(passwords)))
        {
            return target.Spec;
        }

        // A client may have the password under another name, as in a URL. Such secrets changed together with the database's.
        var changed = history
            .Zip(history.Skip(1))
            .Where(pair => !PasswordsOf(pair.First.Spec).SetEquals(PasswordsOf(pair.Second.Spec)))
            .SelectMany(pair => UsesOf(pair.Second.Spec).Except(UsesOf(pair.First.Spec)))
            .Select(use => use.Place)
            .ToHashSet();

        // A key that is still in use is also the password of another database, which has not changed.
        var keysInUse = passwords.Select(use => use.Key).ToHashSet();
        var replacements = UsesOf(target.Spec)
            .Where(use => changed.Contains(use.Place) && !keysInUse.Contains(use.Key))
            .Join(UsesOf(current.Spec), use => use.Place, use => use.Place, (old, now) => (Old: old.Key, Now: now.Key))
            .Where(pair => state.Vars.Find(new VarName(VarScope.ForComponent(current.Name), pair.Now)) is { IsSecret: true })
            .DistinctBy(pair => pair.Old)
            .ToDictionary(pair => pair.Old, pair => pair.Now);
        var json = KeyInJson().Replace(target.SpecJson, key => replacements.GetValueOrDefault(key.Value, key.Value));

        // If nothing else differs, the user wants to take back the change of the password itself.
        return json == current.SpecJson ? target.Spec : SpecJson.Read(json);
    }

    /// <summary>Returns what a rollback does to the passwords, or null if they have not changed since that version.</summary>
    /// <param name="result">The spec that the rollback applies.</param>
    public static string? Describe(ClusterState state, long version, ComponentSpec result)
    {
        if (
            state.Running.Components.GetValueOrDefault(result.Name) is not { } current
            || state.Running.Versions.Find(result.Name, version) is not { } target
            || PasswordsOf(target.Spec).SetEquals(PasswordsOf(current.Spec))
        )
        {
            return null;
        }

        return PasswordsOf(result).SetEquals(PasswordsOf(current.Spec))
            ? $"{result.Name} keeps its current database password, because a rollback does not change the one in the database."
            : $"{result.Name} gets the database password of version {version}. Make sure that the database has that password.";
    }

    /// <summary>Returns a warning if restored data has an earlier password, or null. PostgreSQL gets the current one.</summary>
    /// <param name="dataMs">The time of the restored data.</param>
    public static string? DescribeRestore(ComponentTables running, string instance, long dataMs)
    {
        var name = instance.Split('/')[0];
        if (
            running.Components.GetValueOrDefault(name) is not { Spec.Kind: MemberKind.Main } current
            || running.Versions.ForComponent(name).LastOrDefault(version => version.TimeMs <= dataMs) is not { } then
        )
        {
            return null;
        }

        var changed = PasswordsOf(current.Spec).Except(PasswordsOf(then.Spec)).Select(use => use.Place.Part);
        var postgres = ProgramsOf(current.Spec).Where(part => PostgresImage.MajorOf(part) > 0).Select(part => part.Name);
        return changed.Except(postgres).FirstOrDefault() is { } service
            ? $"The password of {service} has changed since then, and the restored database has that of version {then.Version}. "
                + $"Set the current one in the database, or use '{Suggestion.Rollback.For(name)} --to {then.Version} --data'."
            : null;
    }

    /// <summary>
    /// Returns the PostgreSQL services in a component's own data folder whose password variable has changed. One that never has may
    /// be outdated, and must not bring a replaced password back.
    /// </summary>
    public static IEnumerable<string> FindRenewable(ComponentTables running, string component)
    {
        if (running.Components.GetValueOrDefault(component) is not { Spec.Kind: MemberKind.Main } current)
        {
            return [];
        }

        var earlier = running.Versions.ForComponent(component).SelectMany(version => PasswordsOf(version.Spec)).ToList();
        var changed = PasswordsOf(current.Spec).Where(use => earlier.Exists(old => old.Place == use.Place && old.Key != use.Key));
        return current
            .Spec.ProcessSpecs.Where(process => PostgresImage.MajorOf(process) > 0)
            .Select(process => process.Name)
            .Intersect(changed.Select(use => use.Place.Part));
    }

    /// <summary>Whether an instance already runs with the passwords of its component's newest version.</summary>
    public static bool AreCurrent(ComponentTables running, ComponentSpec spec) =>
        running.Components.GetValueOrDefault(spec.Name) is { } current && PasswordsOf(current.Spec).SetEquals(PasswordsOf(spec));

    private static HashSet<Use> PasswordsOf(ComponentSpec spec) =>
        [
            .. from part in ProgramsOf(spec)
            from variable in part.Environment
            where PasswordVariable().IsMatch(variable.Key) && part.Image is { Data.Count: > 0 }
            from use in UsesOf(part)
            where use.Place.Name == (variable.Key.EndsWith("_FILE", StringComparison.Ordinal) ? variable.Value : variable.Key)
            select use,
        ];

    private static IEnumerable<Use> UsesOf(ComponentSpec spec) => ProgramsOf(spec).SelectMany(UsesOf);

    /// <summary>Leaves out the settings that are only sealed, because a rollback must restore them.</summary>
    private static IEnumerable<Use> UsesOf(ProcessSpec part)
    {
        var empty = new ComponentSpec
        {
            Name = part.Name,
            Count = 1,
            Command = [],
        };
        var places = part
            .Environment.Select(variable =>
                (Name: variable.Key, Keys: ClusterVariables.KeysOf(empty with { Command = [variable.Value] }))
            )
            .Append((Name: "", Keys: ClusterVariables.KeysOf(empty with { Command = part.Command })))
            .Concat(
                part.Files.Select(file =>
                    (
                        Name: file.Mount.Length > 0 ? file.Mount : file.Path,
                        Keys: TemplateVariables.RequiredBy(empty with { Files = [file] })
                    )
                )
            );
        return places.SelectMany(place =>
            place
                .Keys.Where(key => !SealedKeys.Includes(key))
                .Select((key, index) => new Use((part.Name, place.Name, index), key))
        );
    }

    private static IEnumerable<ProcessSpec> ProgramsOf(ComponentSpec spec) => spec.WithAllParts().ProcessSpecs;

    [GeneratedRegex("^(?:POSTGRES|MYSQL|MARIADB|MONGO_INITDB)(?:_ROOT)?_PASSWORD(?:_FILE)?$")]
    private static partial Regex PasswordVariable();

    /// <summary>Matches the key in <c>${var.KEY}</c>, and in a template's <c>var["KEY"]</c>.</summary>
    [GeneratedRegex(@"(?<=\$\{var\.|var\[\\""|var\[\\u0022)[\w.-]+")]
    private static partial Regex KeyInJson();

    /// <summary>The variable that a program reads in one of its environment variables or files, or in its command.</summary>
    private sealed record Use((string Part, string Name, int Index) Place, string Key);
}
