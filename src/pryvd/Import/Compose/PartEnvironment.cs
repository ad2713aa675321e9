using Pryvd.Model.Projects;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Decides which values of a service's environment become secrets.</summary>
internal static class PartEnvironment
{
    /// <summary>Returns the variables with placeholders for their values.</summary>
    public static IEnumerable<(string Name, string Value)> Seal(Service service, ComposeEnvironment environment)
    {
        var variables = service
            .Environment.Select(variable =>
                (
                    variable.Name,
                    Value: IsInterpreted(variable.Name) ? variable.Value : service.Keys.Seal(variable.Source, variable.Value)
                )
            )
            .ToList();
        var written = variables.FindAll(variable => NeedsSealing(variable.Name, variable.Value));
        return !environment.IsApplied || AreDeployed(service, written, environment)
            ? variables
            : variables.Select(variable =>
                NeedsSealing(variable.Name, variable.Value)
                    ? (variable.Name, service.Keys.SealWritten(variable.Name, variable.Value))
                    : variable
            );
    }

    /// <summary>The cluster reads two variables of PostgreSQL.</summary>
    private static bool IsInterpreted(string name) => name is "PGDATA" or "POSTGRES_USER";

    /// <summary>A rollback follows the path in a variable such as POSTGRES_PASSWORD_FILE to find the password.</summary>
    private static bool NeedsSealing(string name, string value) =>
        !IsInterpreted(name)
        && !SecretExtractor.IsSwitch(value)
        && !(name.EndsWith("_FILE", StringComparison.Ordinal) && value.StartsWith('/'))
        && TextSource.LiteralsOf(value).Any();

    /// <summary>
    /// Whether the service runs with exactly these readable values. Sealing them would restart it, so that waits until one changes.
    /// </summary>
    private static bool AreDeployed(Service service, List<(string Name, string Value)> variables, ComposeEnvironment environment)
    {
        var parts = environment.Versions.Take(1).SelectMany(version => version.WithAllParts().Parts);
        var overrides = (service.Keys.Peek("x-pryvd") as YamlMap)?.Find("environment") as YamlMap;
        return parts.FirstOrDefault(part => part.Name == service.Name) is { } deployed
            && variables.TrueForAll(variable =>
                overrides?.Find(variable.Name) is not null
                || deployed.Environment.GetValueOrDefault(variable.Name) == ComposeInterpolator.ForComponent(variable.Value)
            );
    }
}
