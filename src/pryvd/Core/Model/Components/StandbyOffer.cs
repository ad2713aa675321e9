namespace Pryvd.Model.Components;

/// <summary>The protection that the cluster can give a project.</summary>
/// <param name="Reason">Why it cannot give more, as a clause that follows "because". Empty for the strongest kind.</param>
internal sealed record StandbyOffer(StandbyKind Kind, string Reason = "")
{
    /// <summary>Whether another node could take the project over under a lease, which is all that one without data needs.</summary>
    public bool HasSuccessor { get; init; }
}
