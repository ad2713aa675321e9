using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>The replica that would take over for a user whose instance is down.</summary>
/// <param name="DataMs">The cluster time up to which the replica has the user's writes.</param>
internal sealed record UserPromotion(User User, InstanceId To, long DataMs)
{
    private const int MaxNames = 20;

    /// <summary>Chooses the newest replica that has all of the user's data and is running. Returns null if there is none.</summary>
    /// <param name="to">The only instance to consider, or null for all.</param>
    /// <param name="dataMs">The times of the complete replicas, by their ids.</param>
    public static UserPromotion? Choose(
        ClusterState state,
        User user,
        InstanceId? to,
        IReadOnlyDictionary<string, long> dataMs
    ) =>
        UserReplicaRules
            .LastCopies(state, user)
            .Where(replica => replica.Part.Length == 0 && (to is null || replica.Instance == to))
            .Where(replica => dataMs.ContainsKey(replica.Id) && UserReplicaRules.IsServing(state, replica.Instance))
            .Select(replica => new UserPromotion(user, replica.Instance, dataMs[replica.Id]))
            .OrderByDescending(promotion => promotion.DataMs)
            .ThenBy(promotion => promotion.To)
            .FirstOrDefault();

    /// <summary>Says what the promotions of one instance's users lose.</summary>
    public static string DescribeLoss(IReadOnlyList<UserPromotion> promotions) =>
        $"The writes of {NamesOf([.. promotions.Select(promotion => promotion.User)])} after "
        + $"{ClusterTimeText.Format(promotions.Min(promotion => promotion.DataMs))} may be lost, even if "
        + $"{promotions[0].User.Instance} returns.";

    public static string NamesOf(IReadOnlyList<User> users) =>
        string.Join(", ", users.Take(MaxNames).Select(user => user.Name))
        + (users.Count > MaxNames ? $" and {users.Count - MaxNames} more" : "");
}
