namespace Pryvd.Model.Alerts;

/// <summary>The setting that lists the missing protections that an operator has accepted, as alert codes separated by spaces.</summary>
public static class AcceptedAlerts
{
    public const string Key = Settings.Prefix + "alerts.accepted";

    /// <summary>The alerts that can be accepted. Commands validate against this list, so it grows only with a new command set.</summary>
    public static readonly IReadOnlyList<string> Codes =
    [
        AlertCode.NoSecondCopy.Name,
        AlertCode.NoBackups.Name,
        AlertCode.NoReceiver.Name,
        AlertCode.NoHostFailover.Name,
        AlertCode.NetworkOff.Name,
    ];

    public static IReadOnlyList<string> Read(VarTable vars) =>
        vars.Find(new VarName(VarScope.Cluster, Key)) is { } set ? Parse(set.Json) : [];

    public static IReadOnlyList<string> Parse(string json) =>
        ExtraVar.Unquote(json).Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns an error message, or null if the value is valid.</summary>
    /// <param name="hasNetworkOff">Whether the cluster's version knows that alert.</param>
    public static string? Validate(string json, bool hasNetworkOff = true)
    {
        var codes = Codes.Where(code => hasNetworkOff || code != AlertCode.NetworkOff.Name).ToList();
        return json.StartsWith('"') && Parse(json).All(codes.Contains)
            ? null
            : $"{Key} must be a text with some of the words {string.Join(", ", codes)}; 'pryvd alert accept' sets it";
    }
}
