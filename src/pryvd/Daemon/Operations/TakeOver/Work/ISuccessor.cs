namespace Pryvd.Operations.Work;

/// <summary>
/// The cluster component that replaces a compose project when the project is migrated into the cluster. The methods report
/// failures by throwing exceptions with a message for the operator.
/// </summary>
internal interface ISuccessor
{
    /// <summary>Waits until the cluster can place the component on the node that stores the component's data.</summary>
    Task PrepareAsync();

    /// <summary>
    /// Creates the component in the cluster, and waits until its node has fetched everything needed to start it except the data.
    /// </summary>
    Task ApplyAsync();

    /// <summary>
    /// Starts the component immediately. The caller must first remove the start block from the instance's data folder.
    /// </summary>
    Task StartAsync();

    Task WaitUntilHealthyAsync();

    /// <summary>
    /// Deletes the component if it exists, and waits until none of its processes is running or can start. The caller must first
    /// mark the instance's data folder so that the instance cannot start.
    /// </summary>
    /// <returns>False if no daemon is running on this node. The component then remains in the cluster.</returns>
    Task<bool> RemoveAsync();
}
