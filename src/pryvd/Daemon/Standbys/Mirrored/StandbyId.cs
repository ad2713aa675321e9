using Pryvd.Model.Copies;

namespace Pryvd.Agent.Mirroring;

/// <summary>The name under which the mirror's processes know one choice of a standby for one lineage of the data.</summary>
internal static class StandbyId
{
    public static string Format(DataHistory history) => $"{history.Lineage}-{history.StandbyTerm}";

    public static (long Lineage, long Term)? Parse(string id) =>
        id.Split('-') is [var first, var second] && long.TryParse(first, out var lineage) && long.TryParse(second, out var term)
            ? (lineage, term)
            : null;
}
