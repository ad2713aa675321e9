namespace Pryvd.Agent.Replicas;

/// <summary>The scripts that the daemon provides to the containers of databases.</summary>
internal static class ReplicaScripts
{
    public static string Postgres => field ??= Join("postgres-replica/");

    public static string Collations => field ??= Read("postgres-collations");

    public static string Conversion => field ??= Read("postgres-conversion");

    private static string Join(string prefix)
    {
        var names = typeof(ReplicaScripts).Assembly.GetManifestResourceNames();
        var parts = names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal);
        return string.Concat(parts.Select(Read));
    }

    private static string Read(string name)
    {
        using var reader = new StreamReader(typeof(ReplicaScripts).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
