namespace Pryvd.Model;

/// <summary>
/// The destination and retention limits for collected instance and daemon logs, stored in the cluster variables
/// <c>pryvd.logs.*</c>.
/// </summary>
public static class LogSettings
{
    public const string Prefix = Settings.Prefix + "logs.";

    /// <summary>
    /// The setting that names the datacenter to which logs are sent from datacenters that have no log collector. If it is not
    /// set, logs never leave their datacenter.
    /// </summary>
    public const string SendToKey = Prefix + "send_to";

    /// <summary>Returns the value of <see cref="SendToKey"/>, or null if it is not set.</summary>
    public static string? SendTo(VarTable vars) =>
        vars.Find(new VarName(VarScope.Cluster, SendToKey)) is { IsSecret: false } item ? ExtraVar.Unquote(item.Json) : null;

    /// <summary>Returns an error message, or null if the value is valid for <see cref="SendToKey"/>.</summary>
    public static string? Validate(string json) =>
        json.StartsWith('"') && Names.IsName(ExtraVar.Unquote(json))
            ? null
            : $"{SendToKey} must be the name of a datacenter: letters, digits and ._-";
}
