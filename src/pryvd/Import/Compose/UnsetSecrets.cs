using System.Text.RegularExpressions;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Finds the variables whose absence would take a deployed secret away from a service. The key of a secret tells which variable
/// it came from. A secret that is replaced by another value, or to which the file no longer refers, is given up on purpose.
/// </summary>
internal sealed partial class UnsetSecrets(
    ComposeEnvironment environment,
    ComposeInterpolator interpolator,
    IReadOnlyDictionary<string, string> secrets
)
{
    /// <summary>Returns the names of the variables by service.</summary>
    public ILookup<string, string> Find(YamlMap component, IReadOnlyList<Service> services)
    {
        var deployed = environment.Versions is [var current, ..] ? current.WithAllParts().Parts : [];
        var parts = component.Find("parts") as YamlMap;
        var found =
            from service in services
            join part in deployed on service.Name equals part.Name
            let written = parts?.Find(service.Name)
            where written is not null
            from name in FindIn(service, part, [.. KeysIn(ComposeInterpolator.TextOf(written))]).Distinct()
            select (Service: service.Name, Name: name);
        return found.ToLookup(item => item.Service, item => item.Name, StringComparer.Ordinal);
    }

    private IEnumerable<string> FindIn(Service service, PartSpec deployed, HashSet<string> kept)
    {
        var sources = service.Keys.Sources.Concat(interpolator.SharedSources).ToList();
        var incomplete = sources.FindAll(source => source.Missing.Count > 0);
        var spec = new ComponentSpec(deployed);
        var lost = ClusterVariables
            .KeysOf(spec)
            .Union(TemplateVariables.RequiredBy(spec))
            .Where(key => environment.StoredVariables.ContainsKey(key) && !kept.Contains(key) && !SealedKeys.IsWritten(key))
            .ToHashSet(StringComparer.Ordinal);
        var successors = kept.Where(secrets.ContainsKey).ToLookup(SecretNames.WithoutSuffix, StringComparer.Ordinal);
        bool IsSupplied(string key) =>
            sources.Exists(source => source.Supplies(ComposeInterpolator.Variable(ClusterVariables.Prefix + key), secrets[key]));
        bool IsReplaced(string key) => successors[SecretNames.WithoutSuffix(key)].Any(IsSupplied);

        return lost.Select(key => (Key: key, Causes: CausesOf(key, incomplete)))
            .Where(item => item.Causes.Count > 0 && !IsReplaced(item.Key))
            .SelectMany(item => item.Causes)
            .Concat(FindMissingLines(service, deployed, lost));
    }

    /// <summary>A recognised secret can also be named after the setting in which it was found.</summary>
    private static List<string> CausesOf(string key, List<TextSource> incomplete)
    {
        var name = SealedKeys.Includes(key) ? key[SealedKeys.Prefix.Length..] : key;
        var stem = SecretNames.WithoutSuffix(name);
        var named = incomplete.SelectMany(source => source.Missing).Where(missing => missing == name || missing == stem).ToList();
        return named.Count > 0 || SealedKeys.Includes(key)
            ? named
            : [.. incomplete.Where(source => source.CouldName(stem)).SelectMany(source => source.Missing)];
    }

    /// <summary>
    /// Deleting a line of an env file is deliberate. A missing or empty file is not, and the file of another checkout may never
    /// have had a password.
    /// </summary>
    private IEnumerable<string> FindMissingLines(Service service, PartSpec deployed, HashSet<string> lost)
    {
        var files = ServiceVariable
            .EnvFilesOf(service.Keys, interpolator)
            .Select(file => environment.File(file.Path) ?? "")
            .ToList();
        var lacksFile = files.Exists(text => !Definition().IsMatch(text));
        var isOtherCheckout =
            files.Count > 0
            && (environment.Record.Machine, environment.Record.Folder) != (environment.Machine, environment.Folder);
        return from name in deployed.Environment.Keys.Except(service.Environment.Select(variable => variable.Name))
            where
                KeysIn(deployed.Environment[name])
                    .Any(key => lost.Contains(key) && (lacksFile || (isOtherCheckout && !SealedKeys.Includes(key))))
            select name;
    }

    private static IEnumerable<string> KeysIn(string text) => Reference().Matches(text).Select(key => key.Value);

    // Matches the key in ${var.KEY}, and in a template's var["KEY"].
    [GeneratedRegex(@"(?<=\$\{var\.|var\["")[\w.-]+", RegexOptions.CultureInvariant)]
    private static partial Regex Reference();

    [GeneratedRegex(@"^[ \t]*[^#\s]", RegexOptions.CultureInvariant | RegexOptions.Multiline)]
    private static partial Regex Definition();
}
