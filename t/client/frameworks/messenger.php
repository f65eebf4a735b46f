<?php

// Symfony Messenger with the settings of the SQS guide. See NgxQueues::Frameworks.

use Symfony\Bundle\FrameworkBundle\Console\Application;
use Symfony\Bundle\FrameworkBundle\FrameworkBundle;
use Symfony\Component\Config\Loader\LoaderInterface;
use Symfony\Component\Console\Input\ArgvInput;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Messenger\Bridge\AmazonSqs\Transport\AmazonSqsFifoStamp;

foreach (['Bundle/FrameworkBundle', 'Component/Console', 'Component/Yaml',
          'Component/Messenger/Bridge/AmazonSqs'] as $package) {
    require_once "Symfony/$package/autoload.php";
}

// Symfony 6 and later ask Composer about optional packages, and Debian's have none.

class NoComposer
{
    public static function isInstalled(): bool
    {
        return false;
    }
}

if (!class_exists('Composer\InstalledVersions')) {
    class_alias(NoComposer::class, 'Composer\InstalledVersions');
}

class Job
{
    public function __construct(public string $name)
    {
    }
}

class JobHandler
{
    public function __invoke(Job $job): void
    {
        $log = getenv('JOBS');

        file_put_contents($log, "$job->name " . microtime(true) . "\n", FILE_APPEND);

        while ($job->name === 'hold' && !file_exists("$log.go")) {
            usleep(50000);
        }

        if ($job->name === 'fail') {
            throw new RuntimeException($job->name);
        }
    }
}

class JobKernel extends Kernel
{
    public function registerBundles(): iterable
    {
        return [new FrameworkBundle()];
    }

    public function getProjectDir(): string
    {
        return getenv('JOBS') . '.app';
    }

    public function registerContainerConfiguration(LoaderInterface $loader): void
    {
        $loader->load($this->getProjectDir() . '/messenger.yaml');
        $loader->load(function (ContainerBuilder $container) {
            $container->loadFromExtension('framework', [
                'secret' => 'test',
                'messenger' => ['routing' => [Job::class => 'async']],
            ]);
            $container->register('handler', JobHandler::class)->addTag('messenger.message_handler');
            $container->setAlias('bus', 'messenger.default_bus')->setPublic(true);
        });
    }
}

$kernel = new JobKernel('prod', false);

if ($argv[1] === 'send') {
    $kernel->boot();

    foreach (array_slice($argv, 2) as $name) {
        $kernel->getContainer()->get('bus')
            ->dispatch(new Job($name), [new AmazonSqsFifoStamp('tenant')]);
    }
} else {
    (new Application($kernel))->run(new ArgvInput(['', 'messenger:consume', 'async', '-vv']));
}
