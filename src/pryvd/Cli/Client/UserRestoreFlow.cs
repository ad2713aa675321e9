using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Verbs;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Restores one user's data. Asks for confirmation if this replaces existing data.</summary>
internal sealed class UserRestoreFlow(Call call, string user, StoredBackup copy)
{
    private readonly string _component = BackupJob.UserOf(copy.Subject)!.Value.Component;

    /// <param name="yes">Skips the confirmation.</param>
    /// <param name="cause">The reason recorded in the job.</param>
    /// <param name="detach">Whether to return without waiting.</param>
    public async Task<int> RunAsync(bool yes, string cause, bool detach)
    {
        if (await HomeAsync() is { } home)
        {
            var time = call.Output.Time(copy.Time.ToUnixTimeMilliseconds());
            await Question.Confirm(
                call,
                yes,
                $"The data of {Visible.Sanitize(user)} in {home} is replaced by the backup from {time}. The current data is saved as another backup first."
            );
        }

        var request = new RestoreBackupRequest
        {
            User = user,
            Component = _component,
            Copy = copy.Id,
            Cause = cause,
        };
        return await JobStart.FollowAsync(
            call,
            await BackupRestore.SendAsync(call, request),
            detach,
            $"restores {Visible.Sanitize(user)}"
        );
    }

    /// <returns>The user's instance, or null if the user does not exist.</returns>
    private async Task<string?> HomeAsync()
    {
        try
        {
            return (
                await call.Read(options =>
                    call.Daemon.Users.GetUserAsync(new GetUserRequest { Name = user, Component = _component }, options)
                )
            )
                .Homes[0]
                .User
                .Instance;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            return null;
        }
    }
}
