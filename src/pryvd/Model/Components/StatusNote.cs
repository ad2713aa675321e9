namespace Pryvd.Model.Components;

/// <summary>What a node says of an instance that decides what others do. All else in the detail of a status is for people alone.</summary>
public enum StatusNote
{
    None,

    /// <summary>It was to run once, and has ended with exit code 0. Its state is <see cref="InstanceState.Stopped"/>.</summary>
    Done,

    /// <summary>Its checks changed while it runs. It counts as healthy until they have a result, but an update does not go on before.</summary>
    ChecksAwaited,

    /// <summary>Variables or files changed that it reads only when it starts. The leader restarts such instances one after the other.</summary>
    RestartAwaited,

    /// <summary>It goes on while the files of its new version are made.</summary>
    FilesAwaited,

    /// <summary>It goes on with a former file, because the new one could not be made.</summary>
    FormerFile,

    /// <summary>A template of it does more than it may, and will fail again whatever is set later.</summary>
    TemplateRefused,

    /// <summary>Its version was verified.</summary>
    Verified,

    /// <summary>It goes on while the hook <c>release</c> of its new version runs.</summary>
    Releasing,

    /// <summary>It goes on, because its new version cannot be had on its node, or its hook <c>release</c> has failed.</summary>
    GivenUp,

    /// <summary>Another program of the machine listens on a port that the cluster chose for it. It gets another one.</summary>
    PortTaken,

    /// <summary>The instance is healthy, but its configuration is incomplete, so it could not start again after a stop.</summary>
    CannotRestart,

    /// <summary>The instance deletes the data of removed users before it serves data that was restored from a copy.</summary>
    DeletingRemovedUsers,

    /// <summary>The instance does not serve, because deleting the data of removed users failed.</summary>
    RemovedUsersRemain,
}
