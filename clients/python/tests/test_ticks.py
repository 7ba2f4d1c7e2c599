"""`once_per_tick`, with a tick that the test ends by deleting the lock's placeholder."""
import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

import tidelock


def test_one_of_the_replicas_runs_a_short_job_in_each_tick(client, other, path):
    jobs = [each.once_per_tick(path, min_hold=3600)(str) for each in (client, other)] * 3
    with ThreadPoolExecutor(2) as pool:
        for tick in range(5):
            results = list(pool.map(lambda job: job(tick), jobs))
            assert [result for result in results if result is not None] == [str(tick)]
            client.delete(path + "/holder")


def test_a_failed_job_raises_and_is_not_repeated_in_its_tick(client, path):
    @client.once_per_tick(path, 3600)
    def job():
        raise tidelock.errors.make_error("timeout", "the job's own")

    with pytest.raises(tidelock.Timeout):
        job()
    assert job() is None


def test_an_async_job_runs_once_with_a_lazy_client(server, path):
    client = tidelock.AsyncClient(server.address, lazy=True)

    @client.once_per_tick(path, 3600)
    async def job():
        return "ran"

    async def main():
        results = [await job(), await job()]
        await client.close()
        return results

    assert asyncio.run(main()) == ["ran", None]


def test_mistakes_fail_at_the_decorator(client, path):
    async def later():
        pass

    for mistake in (lambda: client.once_per_tick(path, 0), lambda: client.once_per_tick(path, None),
                    lambda: client.once_per_tick(path, 1)(later)):
        with pytest.raises(tidelock.Error, match="bad_params"):
            mistake()
