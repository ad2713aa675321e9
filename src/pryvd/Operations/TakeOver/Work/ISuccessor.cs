namespace Pryvd.Operations.Work;

/// <summary>
/// The cluster component that replaces a compose project. Failures are thrown as exceptions with a message for the operator.
/// </summary>
internal interface ISuccessor
{
    /// <summary>Returns once the cluster would place the component on the node that has its data.</summary>
    Task PrepareAsync();

    /// <summary>Applies the component, and returns once its node has everything it needs to start except the data.</summary>
    Task ApplyAsync();

    /// <summary>Starts the component immediately. Its home must be open.</summary>
    Task StartAsync();

    Task WaitUntilHealthyAsync();

    /// <summary>
    /// Deletes the component if it exists, and returns once none of it runs or can start. Its home must be closed.
    /// </summary>
    /// <returns>False if no daemon runs on this node. The cluster then still has the component.</returns>
    Task<bool> RemoveAsync();
}
