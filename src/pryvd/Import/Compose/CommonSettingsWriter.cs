using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Writes the settings of a compose service that look the same in a single-program component and in one program of a larger
/// component.
/// </summary>
internal sealed class CommonSettingsWriter(Service service, ComponentFileWriter component, ComposeEnvironment environment)
{
    /// <summary>Writes the 'image' key.</summary>
    /// <param name="defaultName">The image name to use if the compose file builds an image without naming it.</param>
    /// <param name="noteBuild">Adds a note that tells the user how to build the image.</param>
    public void Image(string defaultName, Action noteBuild)
    {
        var build = service.Keys.Take("build");
        var image = service.Keys.Text("image");
        component.Add("image", image ?? defaultName);
        if (build is not null && environment.BuildsImages)
        {
            return;
        }

        if (
            service.Keys.Text("platform") is { } platform
            && environment.Architecture.Length > 0
            && platform.Split('/').ElementAtOrDefault(1) is { } architecture
            && architecture != environment.Architecture
        )
        {
            service.Keys.AddNote(
                "platform",
                $"this machine is {environment.Architecture}; 'docker pull --platform {Model.Clip.To(platform, 64)} "
                    + $"{image ?? defaultName}' pulls the image for the requested platform, which runs only on nodes of that "
                    + "platform"
            );
        }

        if (image is not null && build is not null)
        {
            service.Keys.AddNote(
                "build",
                "build the image first, with 'docker compose build' on the node where you apply the component"
            );
        }
        else if (image is null && build is null)
        {
            service.Keys.AddNote(
                service.Key.At,
                service.Name,
                $"the service has no image; set 'image', or put an image file next to the component file as {service.Name}.tar"
            );
        }
        else if (image is null)
        {
            noteBuild();
        }
    }

    /// <summary>
    /// Writes the restart policy. As in compose, unhealthy containers are not restarted, because a restart could destroy the
    /// files of a database that is still initializing.
    /// </summary>
    public void Restart(ServiceRestart restart, ComposeSection deploy, bool hasCheck, string comment = "")
    {
        var policy = deploy.Child("restart_policy");
        policy.Take("condition");
        if (restart.IsOnce)
        {
            policy.Take("max_attempts");
        }

        var delay = policy.Amount("delay", ComposeUnits.RestartDelay, "a time");
        policy.NoteUnusedKeys("deploy.restart_policy.");
        if (hasCheck || delay is not null || restart.Retries is not null)
        {
            component.Group("restart", () =>
            {
                component.AddUnquoted("retries", restart.Retries?.ToString(CultureInfo.InvariantCulture));
                component.Add("first_delay", delay);
                if (hasCheck)
                {
                    component.Add("unhealthy", false, comment);
                }
            });
        }
    }

    public void Stop()
    {
        var (signal, grace) = (
            service.Keys.Text("stop_signal"),
            service.Keys.Amount("stop_grace_period", text => ComposeUnits.ClampTime(text, 0, SpecLimits.DayMs), "a time")
        );
        if ((signal ?? grace) is not null)
        {
            component.Group("stop", () =>
            {
                component.Add("signal", signal is null ? null : ComposeUnits.Signal(signal));
                component.Add("grace", grace);
            });
        }
    }

    public void User() => component.Add("user", service.Keys.Text("user"));

    public void Logs()
    {
        var logging = service.Keys.Child("logging");
        var options = logging.Child("options");
        var (size, files) = (options.Amount("max-size", ComposeUnits.Size, "a size"), options.Text("max-file"));
        if ((size ?? files) is not null)
        {
            component.Group("logs", () =>
            {
                component.Add("file_size", size);
                component.Add("files", files);
            });
        }

        if (logging.Text("driver") is not (null or "none" or "json-file" or "local" or "journald"))
        {
            logging.NoteUnsupported("driver", "logging.driver");
        }
    }
}
