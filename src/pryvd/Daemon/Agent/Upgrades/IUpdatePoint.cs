using Pryvd.Model.Components;

namespace Pryvd.Agent.Upgrades;

/// <summary>The restore point of one instance's update. It is taken with the code of operations, which is in a higher layer.</summary>
internal interface IUpdatePoint
{
    /// <param name="proven">The last version that succeeded.</param>
    /// <exception cref="RestorePointException">The data could not be copied.</exception>
    Task<RestorePoint> TakeAsync(ComponentVersion proven, CancellationToken cancel);

    /// <summary>Returns why the point cannot be restored, or null. A disk that runs short of space deletes its copies.</summary>
    Task<string?> FindLossAsync(RestorePoint point, CancellationToken cancel);
}
